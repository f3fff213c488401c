package registry

import (
	"testing"

	"troupe/partitions/catalog"
)

func TestConfigChangeIsAppliedOrRefused(t *testing.T) {
	f := newFixture(t)
	f.ok("PUT /config/s", `{"compatibility":"FULL","compatibilityGroup":"g","normalize":true,"alias":"t"}`)
	for name, value := range map[string]string{
		"validateFields": "true", "validateNewSchemas": "false", "compatibilityPolicy": `["LENIENT"]`, "normalise": "{}",
	} {
		f.fails("PUT /config/s", `{"compatibility":"NONE","`+name+`":`+value+`}`, 422, name)
		f.fails("PUT /config/s", `{"`+name+`":`+value+`}`, 422, name)
	}
	f.fails("PUT /config/s", `{"compatibilityLevel":"NONE","normalize":false}`, codeInvalidLevel)
	f.ok("PUT /config/s", `{"compatibilityLevel":"FULL","compatibilityGroup":null,"alias":null,"validateFields":false}`,
		`{"compatibility":"FULL","normalize":true,"validateFields":false}`)
	f.returns("GET /config/s", `{"compatibilityLevel":"FULL","normalize":true}`)
	f.ok("PUT /config/s", `{"compatibility":null,"normalize":null}`)
	f.fails("GET /config/s", "", codeConfigNotFound)
}

func TestClearingModes(t *testing.T) {
	f := newFixture(t)
	for _, subject := range []string{":.:", "a", "b"} {
		f.ok("PUT /mode/"+subject, `{"mode":"READONLY"}`)
	}
	f.ok("PUT /mode/a", `{"mode":null}`)
	f.fails("GET /mode/a", "", codeModeNotFound)
	f.as("ann", "alter-configs cluster "+catalog.ClusterName).fails("DELETE /mode?recursive=true", "", codeForbidden)
	f.returns("DELETE /mode?recursive=true", `{"mode":"READONLY"}`)
	f.returns("GET /mode/b?defaultToGlobal=true", `{"mode":"READWRITE"}`)
}

func TestImportUndeletes(t *testing.T) {
	f := newFixture(t)
	imported := body(`"int"`, `"id":1`, `"version":1`)
	f.ok("PUT /mode", `{"mode":"IMPORT"}`)
	f.ok("POST /subjects/s/versions", imported)
	f.ok("DELETE /subjects/s", "")
	f.ok("POST /subjects/s/versions", body(`"int"`, `"id":1`, `"version":1`, `"deleted":true`), `"deleted":true`)
	f.ok("POST /subjects/s/versions", imported)
	f.returns("GET /subjects/s/versions", "[1]")
}

func TestInvalidRulesAreRefused(t *testing.T) {
	f := newFixture(t)
	for rules, want := range map[string]string{
		`{"domainRules":{}}`:                                                        "not a list",
		`{"domainRules":[{"name":"r"}]}`:                                            `"type"`,
		`{"domainRules":[{"name":"a b","type":"T"}]}`:                               "letters",
		`{"domainRules":[{"name":"r","type":"T","kind":"X"}]}`:                      `"kind"`,
		`{"migrationRules":[{"name":"r","type":"T","mode":"READ"}]}`:                "UPGRADE",
		`{"domainRules":[{"name":"r","type":"T","mode":"READ","onFailure":"A,B"}]}`: "two actions",
		`{"domainRules":[{"name":"r","type":"T"}],"encodingRules":[{"name":"r"}]}`:  "another rule",
	} {
		f.fails("POST /subjects/s/versions", body(`"int"`, `"ruleSet":`+rules), codeInvalidRuleSet, want)
		f.fails("PUT /config", `{"defaultRuleSet":`+rules+`}`, codeInvalidRuleSet, want)
	}
}
