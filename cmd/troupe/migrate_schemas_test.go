package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

func TestMigrateRejectsBadRegistryArguments(t *testing.T) {
	target := troupetest.Start(t)
	for arguments, want := range map[string]string{
		"plan --from-registry=":                              "must be a URL",
		"plan --from-registry ann:hunter2@127.0.0.1":         "must be a URL",
		"plan --from-registry http://ann:hunter2/@127.0.0.1": "percent-encode",
		"cutover --schemas":                                  "requires --from-registry",
		"cutover --schemas --without-source --topic t":       "--topic applies to topics",
	} {
		r := troupe(t, "", append([]string{"migrate", "--broker", target.Addr()}, strings.Fields(arguments)...)...)
		if r.code != cli.ExitUsage || !strings.Contains(r.problems, want) || strings.Contains(r.problems, "hunter2") {
			t.Errorf("migrate %s: got %+v, want a usage error with %q", arguments, r, want)
		}
	}
}

func TestMigrateSchemaCommands(t *testing.T) {
	testenv.Long(t)
	source := troupetest.Start(t, troupetest.WithTopic("orders", 1), troupetest.WithTLS(),
		troupetest.WithUser("ann", "hunter2-hunter2", "all"))
	target, dir := troupetest.Start(t), t.TempDir()
	file := filepath.Join(dir, "client.properties")
	for name, text := range map[string]string{"ca.pem": string(source.Authority()), "client.properties": strings.Join([]string{
		"bootstrap.servers=" + source.KafkaAddr(), "security.protocol=SASL_SSL", "ssl.ca.location=ca.pem",
		"sasl.mechanism=SCRAM-SHA-256", "sasl.username=ann", "sasl.password=hunter2-hunter2",
		"schema.registry.url=" + source.RegistryURL(), "schema.registry.ssl.ca.location=ca.pem",
		"basic.auth.user.info=ann:hunter2-hunter2",
	}, "\n")} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	register := func(b *troupetest.Broker, schema string) {
		t.Helper()
		path, body := "/subjects/"+schema+"/versions", []byte(`{"schema":"\"`+schema+`\""}`)
		if status, response, err := b.Client(t).CallRegistry(t.Context(), "POST", path, body); status != 200 {
			t.Fatalf("%d %s, %v", status, response, err)
		}
	}
	both := []string{"--from", file, "--from-registry", source.RegistryURL()}
	only := []string{"--from-registry", file}
	migrate := func(from []string, code int, arguments, want string) {
		t.Helper()
		r := troupe(t, "", append(append([]string{"migrate", "--broker", target.Addr()}, from...), strings.Fields(arguments)...)...)
		if text := r.out + r.problems; r.code != code || !strings.Contains(text, want) || strings.Contains(text, "hunter2") {
			t.Fatalf("migrate %s: got %+v, want status %d and %q", arguments, r, code, want)
		}
	}
	register(source, "int")
	migrate(both[2:], 1, "plan", "schema.registry.ssl.ca.location")
	migrate(both, cli.ExitOK, "plan", "schema registry: pending, 1 subject with 1 version, 2 changes to copy")
	migrate(only, cli.ExitIncomplete, "verify", "(schema ID 1) is not copied yet")
	migrate(both, cli.ExitOK, "run --until-caught-up", "schema registry: mirroring")
	migrate(both, cli.ExitOK, "verify", "0 changes to copy")
	register(source, "long")
	migrate(both, cli.ExitOK, "status --output json", "(schema ID 2) is not copied yet")
	migrate(only, cli.ExitOK, "run --until-caught-up", "2 subjects with 2 versions, 0 changes")
	migrate(both, cli.ExitOK, "cutover --schemas", "schema registry: cut-over")
	migrate(nil, cli.ExitOK, "cutover --schemas --without-source", "schema registry: cut-over")
	register(source, "float")
	register(target, "double")
	migrate(both, cli.ExitIncomplete, "run", "schema ID 3 has another schema")
	migrate(only, cli.ExitIncomplete, "run", "schema ID 3 has another schema")
	migrate(only, 1, "plan", "schema ID 3 has another schema")
}
