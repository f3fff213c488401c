package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

const orderSchema = `{"type": "record", "name": "Order", "doc": "Größe",
  "fields": [{"name": "id", "type": "long"}]}
`

// schemaFiles writes files to a directory, and returns a function that replaces ./ by its path.
func schemaFiles(t *testing.T, files map[string]string) func(string) string {
	directory := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(directory, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return func(line string) string { return strings.ReplaceAll(line, "./", directory+"/") }
}

func TestSchemaCommands(t *testing.T) {
	testenv.Long(t)
	path := schemaFiles(t, map[string]string{
		"order.avsc": orderSchema, "windows.txt": wide(orderSchema), "string.json": `{"type":"string"}`, "broken.avsc": "{",
		"item.avsc":   strings.Replace(orderSchema, `}]`, `}, {"name": "item", "type": "string"}]`, 1),
		"money.proto": `syntax = "proto3"; message Money { int64 cents = 1; }`,
		"bill.proto":  `syntax = "proto3"; import "money.proto"; message Bill { Money total = 1; }`,
	})
	cases := []commandCase{
		{"schema list", cli.ExitOK, "No subjects found"},
		{"schema list --output json", cli.ExitOK, "[]"},
		{"schema check orders ./order.avsc", cli.ExitOK, "has no versions"},
		{"schema check orders ./broken.avsc", cli.ExitFailed, "nvalid"},
		{"schema register orders ./order.avsc", cli.ExitOK, "registered version 1 of subject orders with ID 1"},
		{"schema register orders ./windows.txt", cli.ExitOK, "already has this schema as version 1"},
		{"schema register orders ./item.avsc", cli.ExitFailed, "item: READER_FIELD_MISSING_DEFAULT_VALUE"},
		{"schema check orders ./item.avsc --output json", cli.ExitFailed, `"compatible": false`},
		{"schema compatibility orders", cli.ExitOK, "BACKWARD (the registry's default)"},
		{"schema compatibility orders --set sideways", cli.ExitUsage, "must be one of"},
		{"schema compatibility orders --set forward-transitive", cli.ExitOK, "orders has compatibility FORWARD_TRANSITIVE\n"},
		{"schema register orders ./item.avsc --output json", cli.ExitOK, `"version": 2`},
		{"schema compatibility orders --unset", cli.ExitOK, "BACKWARD (the registry's default)"},
		{"schema show orders --version 1", cli.ExitOK, `"doc": "Größe"`},
		{"schema show --id 2", cli.ExitOK, "subject orders version 2"},
		{"schema show", cli.ExitUsage, "either a subject"},
		{"schema show order", cli.ExitFailed, "troupe schema list"},
		{"schema register a/b?c ./string.json", cli.ExitUsage, "--type"},
		{"schema register a/b?c ./string.json --type json", cli.ExitOK, "subject a/b?c with ID 3"},
		{"schema register a/b?c ./string.json", cli.ExitOK, "already has"},
		{"schema register bills ./bill.proto", cli.ExitFailed, "money.proto"},
		{"schema register money ./money.proto", cli.ExitOK, "ID 4"},
		{"schema register bills ./bill.proto --reference money.proto=money", cli.ExitOK, "ID 5"},
		{"schema list bi", cli.ExitOK, "PROTOBUF  money@1"},
		{"schema delete money", cli.ExitFailed, "refer"},
		{"schema delete orders --version=", cli.ExitUsage, "--version"},
		{"schema delete orders --version 2 --permanent", cli.ExitFailed, "without --permanent first"},
		{"schema delete orders --version latest", cli.ExitOK, "deleted version 2 of subject orders"},
		{"schema versions orders --deleted", cli.ExitOK, "2 (deleted)"},
		{"schema delete orders --version 2", cli.ExitFailed, "add --permanent"},
		{"schema delete orders --version 2 --permanent", cli.ExitOK, "permanently deleted version 2"},
		{"schema show --id 2", cli.ExitFailed, "not found"},
		{"schema mode --set readonly", cli.ExitOK, "the registry has mode READONLY"},
		{"schema delete orders", cli.ExitFailed, "READONLY"},
	}
	for i := range cases {
		cases[i].line = path(cases[i].line)
	}
	at := "--broker=" + troupetest.Start(t).Addr()
	runCases(t, at, cases)
	if got := must(t, "", "__complete", "schema", "show", at, "or"); !strings.HasPrefix(got, "orders\n:") {
		t.Errorf("completion: %q", got)
	}
}

func TestProduceAndConsumeWithSchemas(t *testing.T) {
	testenv.Long(t)
	at := "--broker=" + troupetest.Start(t, troupetest.WithTopic("t", 1), troupetest.WithTopic("copy", 1)).Addr()
	must(t, orderSchema, "schema", "register", "t-value", "-", at)
	must(t, `"string"`, "schema", "register", "t-key", "-", at)
	schemas := []string{"--schema=t-value@1", "--key-schema=t-key", at}
	got := troupe(t, "ann\t{\"id\": 9007199254740993}\r\n\n7\t-\nben\t{\"id\": \"one\"}\n",
		append([]string{"produce", "t", `--key-delimiter=\t`, "--null-value=-"}, schemas...)...)
	if got.code != cli.ExitFailed || !strings.Contains(got.problems, "line 4 of standard input: the value does not match version 1") {
		t.Errorf("%+v", got)
	}
	consume := func(topic string, more ...string) result {
		return troupe(t, "", append([]string{"consume", topic, "--until=end", `--format=%k %v\n`, at}, more...)...)
	}
	const raw = "\x00\x00\x00\x00\x02\x06ann \x00\x00\x00\x00\x01\x82\x80\x80\x80\x80\x80\x80\x20\n\x00\x00\x00\x00\x02\x027 \n"
	const decoded = "\"ann\" {\"id\":9007199254740993}\n\"7\" \n"
	if diff := cmp.Diff([]string{raw, decoded}, []string{consume("t").out, consume("t", "--decode").out}); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}

	lines := consume("t", "--decode", "--format=json").out
	if got := troupe(t, lines, "produce", "copy", "--format=json", at); !strings.Contains(got.problems, "add --key-schema") {
		t.Errorf("%+v", got)
	}
	must(t, lines, append([]string{"produce", "copy", "--format=json"}, schemas...)...)
	if got := consume("copy"); got.out != raw {
		t.Errorf("%#v", got)
	}

	// Plain text, a key that only looks like a prefix, and a value with an unknown ID.
	must(t, `{"key_base64":"AAAAAAkAAAA=","value":"plain"}`+"\n"+`{"value_base64":"AAAAAAkC"}`, "produce", "t", "--format=json", at)
	got = consume("t", "--decode")
	if got.code != cli.ExitFailed || got.out != decoded+"\x00\x00\x00\x00\x09\x00\x00\x00 plain\n \x00\x00\x00\x00\x09\x02\n" ||
		strings.Count(got.problems, "warning") != 1 || !strings.Contains(got.problems, "value at t/0 offset 3: schema 9") {
		t.Errorf("%#v", got)
	}
	if got := must(t, "", "consume", "t", "--group=g", "-n1", "--decode", at); got != "{\"id\":9007199254740993}\n" {
		t.Errorf("in a group: %q", got)
	}
}

func TestConsumeNestedMessagesOfEarlierReleases(t *testing.T) {
	testenv.Long(t)
	at := "--broker=" + troupetest.Start(t, troupetest.WithTopic("t", 1), troupetest.WithTopic("copy", 1)).Addr()
	must(t, "", "schema", "register", "t-value", "../../gateway/schema/testdata/generated/order.proto", at)
	// Order.Cancelled and Order.Refunded, with the indexes that release 680d66ca writes.
	must(t, `{"value_base64":"AAAAAAEEAAQKA2Fubg=="}`+"\n"+`{"value_base64":"AAAAAAEEAAYKA2Fubg=="}`,
		"produce", "t", "--format=json", at)
	got := troupe(t, "", "consume", "t", "--decode", "--until=end", at)
	if got.code != cli.ExitFailed || !strings.Contains(got.problems, "see --map-entries") {
		t.Errorf("%#v", got)
	}
	lines := must(t, "", "consume", "t", "--decode", "--map-entries=all", "--format=json", "--until=end", at)
	must(t, lines, "produce", "copy", "--format=json", "--schema=t-value", at)
	const want = `{"cancelled_by":"ann"}` + "\n" + `{"refunded_by":"ann"}` + "\n"
	if got := must(t, "", "consume", "copy", "--decode", "--until=end", at); got != want {
		t.Errorf("got %q", got)
	}
}
