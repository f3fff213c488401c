package registry

import (
	"strings"
	"testing"

	"troupe/partitions/catalog"
)

func TestPermissions(t *testing.T) {
	requests := []struct{ needs, request, body string }{
		{"read", "GET /subjects/t-value/versions", ""},
		{"read", "GET /subjects/t-value/versions/1", ""},
		{"read", "GET /subjects/t-value/versions/latest/schema", ""},
		{"read", "GET /subjects/t-value/versions/1/referencedby", ""},
		{"read", "GET /subjects/t-value/metadata", ""},
		{"read", "GET /schemas/ids/1", ""},
		{"read", "GET /schemas/ids/1/versions", ""},
		{"read", "POST /subjects/t-value", body(`"int"`)},
		{"read", "POST /compatibility/subjects/t-value/versions", body(`"int"`)},
		{"write", "POST /subjects/t-value/versions", body(`"long"`)},
		{"configure", "PUT /config/t-value", `{"compatibility":"NONE"}`},
		{"configure", "DELETE /config/t-value", ""},
		{"configure", "PUT /mode/t-value", `{"mode":"READWRITE"}`},
		{"configure", "DELETE /mode/t-value", ""},
		{"delete", "DELETE /subjects/t-value/versions/1", ""},
		{"delete", "DELETE /subjects/t-value", ""},
		{"global", "PUT /config", `{"compatibility":"NONE"}`},
		{"global", "DELETE /mode", ""},
		{"import", "PUT /mode/t-value", `{"mode":"IMPORT"}`},
		{"import", "POST /subjects/t-value/versions", body(`"long"`, `"id":9`)},
	}
	const admin = "alter cluster " + catalog.ClusterName
	for rules, allowed := range map[string]string{
		"describe topic t":                             "",
		"all topic other,all subject t-key":            "",
		"read topic t":                                 "read",
		"read subject t-value":                         "read",
		"write topic t,!read topic t":                  "read write",
		"write subject *,!read subject t-value":        "write",
		"delete topic t":                               "delete",
		"alter-configs topic t":                        "configure",
		"all topic *":                                  "read write delete configure",
		"alter-configs cluster " + catalog.ClusterName: "global",
		admin:                   "read write delete configure global import",
		admin + ",!all topic t": "global",
	} {
		f := newFixture(t)
		f.ok("POST /subjects/t-value/versions", body(`"int"`))
		ann := f.as("ann", strings.Split(rules, ",")...)
		for _, r := range requests {
			if status, response := ann.call(r.request, r.body); (status != 403) != strings.Contains(allowed, r.needs) {
				t.Errorf("with %s: %s: got %d %s", rules, r.request, status, response)
			}
		}
	}
}

func TestReadCoversReferences(t *testing.T) {
	f := newFixture(t)
	f.registerChain()
	secret := strings.Replace(city, "[]", "["+optionalA+"]", 1)
	guid := decodeStored[schemaResponse](f.ok("POST /subjects/city/versions", body(secret), `"id":4`)).GUID
	ann := f.as("ann", "read topic orders", "write subject own")
	ann.ok("GET /subjects/city/versions/1?deleted=true", "")
	ann.ok("GET /schemas/ids/1", "")
	ann.ok("POST /subjects/city", body(city))
	ann.returns("GET /subjects", `["orders-value"]`)
	ann.returns("GET /schemas/ids/1/subjects", `[]`)
	if all := ann.ok("GET /schemas", ""); strings.Contains(all, "City") {
		t.Errorf("the listing shows other subjects: %s", all)
	}
	for _, request := range []string{
		"GET /subjects/city/versions/2", "GET /subjects/city/versions/latest", "GET /subjects/unknown/versions/1",
		"GET /schemas/ids/4", "GET /schemas/guids/" + guid, "GET /config/city",
	} {
		ann.fails(request, "", codeForbidden, `"ann"`)
	}
	ann.fails("POST /subjects/city", body(secret), codeForbidden)
	ann.fails("POST /subjects/own/versions", body(address, strings.Replace(toCity, "1", "2", 1)), codeForbidden, "city")
	f.ok("PUT /config/own", `{"alias":"city"}`)
	ann.fails("GET /subjects/own/versions", "", codeForbidden, "city")

	f.ok("POST /subjects/orders-key/versions", body(secret), `"id":4`)
	ann.ok("GET /schemas/ids/4", "") // although the cached list of its subjects is outdated
	if !strings.Contains(f.audit.String(), "authorization denied") {
		t.Errorf("no denial in the audit log:\n%s", f.audit)
	}
}

func TestDenyRulesApplyWithoutLogin(t *testing.T) {
	f := newFixture(t)
	f.registerChain()
	f = f.as(catalog.Anonymous, "!all topic orders")
	f.returns("GET /subjects", `["address","city"]`)
	f.as(catalog.Anonymous, "!all topic *").returns("GET /subjects", `[]`)
}

func TestLockoutOverridesSubjectGrants(t *testing.T) {
	f := newFixture(t)
	f.registerChain()
	f = f.as("ann", "all subject *", "!all topic *")
	f.returns("GET /subjects", `["address","city"]`)
	f = f.as("ann", "!all group *", "!all transactional-id *", "!all cluster "+catalog.ClusterName)
	f.returns("GET /subjects", `[]`)
	f.returns("GET /schemas", `[]`)
	for _, request := range []string{
		"GET /schemas/ids/1", "GET /subjects/city/versions/1", "POST /subjects/city", "POST /subjects/new/versions",
		"DELETE /subjects/city", "GET /config/city", "PUT /config/city", "PUT /mode/city",
	} {
		if status, response := f.call(request, `{"schema":"\"long\""}`); status != 403 {
			t.Errorf("%s: %d %s", request, status, response)
		}
	}
}
