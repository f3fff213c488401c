package main

import (
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

func TestQueueDecodes(t *testing.T) {
	testenv.Long(t)
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	at, path := "--broker="+b.Addr(), schemaFiles(t, map[string]string{"v.avsc": orderSchema, "k.avsc": `"string"`})
	must(t, "", at, "schema", "register", "jobs-value", path("./v.avsc"))
	must(t, "", at, "schema", "register", "jobs-key", path("./k.avsc"))
	must(t, "", at, "queue", "create", "q", "--topic=jobs", "--dead-letters=dead", "--set=share.delivery.count.limit=2")
	must(t, `ann={"id":1}`, at, "produce", "jobs", "--key-delimiter==", "--schema=jobs-value", "--key-schema=jobs-key")
	prefix := []byte{0, 0, 0, 0, 1}
	headers := []client.Header{{Key: "__value_schema_id", Value: prefix}}
	if err := b.Client(t).ProduceSync(t.Context(),
		&client.Record{Topic: "jobs", Value: []byte{4}, Headers: headers},
		&client.Record{Topic: "jobs", Value: []byte("plain")},
		&client.Record{Topic: "jobs", Value: prefix},
	); err != nil {
		t.Fatal(err)
	}
	got := must(t, "", at, "queue", "work", "q", "--decode", "--until=drained", "--",
		"sh", "-c", `echo "$TROUPE_RECORD_KEY=$(cat)"; exit 65`)
	if want := "ann={\"id\":1}\n={\"id\":2}\n=plain\n"; got != want {
		t.Errorf("the commands got %q, want %q", got, want)
	}
	runCases(t, at, []commandCase{
		{"queue dead q --record jobs/0@3", cli.ExitOK, "cannot decode the value"},
		{"queue dead q --output json", cli.ExitOK, `"key":null,"value":"\u0004"`},
		{"queue dead q --decode", cli.ExitOK, `ann  {"id":1}`},
		{"queue dead q --decode", cli.ExitOK, "warning: jobs/0@3: cannot decode"},
		{"queue dead q --decode --output json", cli.ExitOK, `"key":"ann","value":{"id":1}`},
		{"queue dead q --decode --output json", cli.ExitOK, `"key":null,"value":{"id":2}`},
		{"queue redrive q --decode --key ann", cli.ExitOK, "redrove 1 record"},
		{"queue work q --until drained -- cat", cli.ExitOK, string(prefix) + "\x02"},
	})
}
