package main

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

func TestProduceReadsWhatConsumePrints(t *testing.T) {
	broker := troupetest.Start(t, troupetest.WithTopic("from", 2), troupetest.WithTopic("to", 2))
	at := "--broker=" + broker.Addr()
	records := []*client.Record{
		{Key: []byte{0, 0xff}, Value: []byte("\xff\r\n"), Timestamp: time.UnixMilli(1431857103123),
			Headers: []client.Header{{Key: "a", Value: []byte{}}, {Key: "a"}}},
		{Key: []byte("deleted"), Timestamp: time.UnixMilli(-1)},
		{Key: []byte{}, Value: []byte{}},
		{Value: []byte(`{"value":null}`)},
	}
	for _, r := range records {
		r.ToPartition(1).Topic = "from"
	}
	if err := broker.Client(t).ProduceSync(t.Context(), records...); err != nil {
		t.Fatal(err)
	}
	lines := must(t, "", "consume", "from", "--until=end", "--format=json", at)
	must(t, wide(strings.ReplaceAll(lines, "\n", " \r\n\r\n")), "produce", "to", "--format=json", "--keep-partition", at)
	copied := must(t, "", "consume", "to", "--until=end", "--format=json", at)
	if diff := cmp.Diff(strings.ReplaceAll(lines, `"from"`, `"to"`), copied); diff != "" || strings.Count(copied, "\n") != 4 {
		t.Errorf("(-want +got):\n%s", diff)
	}

	got := troupe(t, lines+"{}\n", "produce", "to", "--format=json", "--transaction=all", at)
	if got.code != cli.ExitFailed || !strings.Contains(got.problems, `line 5 of standard input: the record has no "value"`) {
		t.Errorf("%+v", got)
	}
	runCases(t, at, []commandCase{
		{"produce to --format csv", cli.ExitUsage, "must be lines or json"},
		{"produce to --format json --key-delimiter :", cli.ExitUsage, "cannot be combined"},
		{"produce to --keep-partition", cli.ExitUsage, "requires --format json"},
	})
}
