package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/cmd/troupe/accesslog"
	"troupe/cmd/troupe/internal/cli"
	topiccmd "troupe/cmd/troupe/internal/command/topic"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/simulation/testenv"
)

func decodeJSON[T any](t *testing.T, text string) (v T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	return v
}

func TestCompactedTopics(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	at := " --broker=" + startBroker(t).Gateway
	for name, test := range map[string]func(*testing.T, string){
		"access log": testAccessLogCompacts, "consume": testConsumeCompacted, "get": testTopicGet,
		"errors": testCompactErrors, "sizes": testCompactSizes,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, at)
		})
	}
}

// quietly runs a command line that must succeed without a warning, and returns its output.
func quietly(t *testing.T, line string) string {
	t.Helper()
	r := troupe(t, "", strings.Fields(line)...)
	if r.code != cli.ExitOK || r.problems != "" {
		t.Fatalf("troupe %s: exit %d\n%s", line, r.code, r.problems)
	}
	return r.out
}

func testAccessLogCompacts(t *testing.T, at string) {
	lines, err := accesslog.Lines()
	if err != nil {
		t.Fatal(err)
	}
	var input strings.Builder
	last := map[string]string{}
	for _, line := range lines {
		fmt.Fprintf(&input, "%s\n", line.Text)
		last[string(line.Client)] = string(line.Text) + "\n"
	}
	must(t, "", strings.Fields("topic create visits --partitions 3 --set cleanup.policy=compact"+at)...)
	must(t, input.String(), strings.Fields(`produce visits --key-regex ^\S+`+at)...)
	r := decodeJSON[topiccmd.CompactionResult](t, must(t, "", strings.Fields("topic compact visits --output json"+at)...))
	if r.RecordsBefore != int64(len(lines)) || r.RecordsAfter != int64(len(last)) || r.BytesAfter > r.BytesBefore/3 {
		t.Errorf("%d lines of %d addresses gave %+v", len(lines), len(last), r)
	}
	got := slices.Sorted(strings.Lines(quietly(t, "consume visits --until end"+at)))
	if !slices.Equal(got, slices.Sorted(maps.Values(last))) {
		t.Errorf("got %d lines, want the last line of each of %d addresses", len(got), len(last))
	}
	address := string(lines[0].Client)
	if got := quietly(t, "topic get visits "+address+at); got != last[address] {
		t.Errorf("the value of %s is %q, want %q", address, got, last[address])
	}
	described := decodeJSON[topiccmd.JSONTopic](t, quietly(t, "topic describe visits --output json"+at))
	p := described.Partitions[0]
	if !described.Compacted || described.Records != int64(len(last)) || p.Compaction.End != p.HighWatermark ||
		p.Compaction.LastPass == nil || p.Members[0].Compaction.End != p.HighWatermark {
		t.Errorf("described as %+v with %+v", described, p.Compaction)
	}
	expectExit(t, "topic describe visits"+at, cli.ExitOK, "1,753 records", "COMPACTED END", "idle")
	expectExit(t, "topic delete visits --dry-run"+at, cli.ExitOK, "1,753 records")
	expectExit(t, "topic trim visits --before end --dry-run"+at, cli.ExitOK, "up to 10,000 records", "OFFSETS")
	expectExit(t, "topic compact visits -p 1"+at, cli.ExitOK, "compacted topic visits", "RECORDS AFTER")
}

// The sizes before and after count the same files, so they differ only by what the pass changes.
func testCompactSizes(t *testing.T, at string) {
	must(t, "", strings.Fields("topic create tiny --partitions 1 --set cleanup.policy=compact"+at)...)
	compact := func() topiccmd.CompactionSizes {
		out := must(t, "", strings.Fields("topic compact tiny --output json"+at)...)
		return decodeJSON[topiccmd.CompactionResult](t, out).CompactionSizes
	}
	if got := compact(); got != (topiccmd.CompactionSizes{}) {
		t.Errorf("an empty topic: %+v", got)
	}
	value := strings.Repeat("x", 1000)
	must(t, fmt.Sprintf("a:%s\na:%[1]s\n", value), strings.Fields("produce tiny --key-delimiter : --compression none"+at)...)
	first := compact()
	if first.BytesBefore/1000 != 2 || first.BytesAfter/1000 != 1 {
		t.Errorf("two values of 1,000 bytes with one key: %+v", first)
	}
	if got := compact(); got.BytesBefore != first.BytesAfter || got.BytesAfter != first.BytesAfter {
		t.Errorf("a second pass reports %+v, but the first left %d bytes", got, first.BytesAfter)
	}
}

func testConsumeCompacted(t *testing.T, at string) {
	must(t, "", strings.Fields("topic create sparse --partitions 1 --set cleanup.policy=compact"+at)...)
	c, err := client.New(client.WithBroker(strings.TrimPrefix(at, " --broker=")))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var records []*client.Record
	for i, key := range "aabbbcccdd" { // 1, 4, 7 and 9 remain; record i is from day i+1 of 2020
		records = append(records, &client.Record{
			Topic: "sparse", Key: []byte{byte(key)}, Value: []byte{}, Timestamp: time.Date(2020, 1, i+1, 0, 0, 0, 0, time.UTC),
		})
	}
	if err := c.ProduceSync(t.Context(), records...); err != nil {
		t.Fatal(err)
	}
	quietly(t, "topic compact sparse"+at)
	for _, row := range [][2]string{
		{"--until end", "1,4,7,9,"},
		{"--from 2 --until end", "4,7,9,"},
		{"--from 5 --partition 0 --until end", "7,9,"},
		{"--until 6", "1,4,"},
		{"--from 2 --until 4", ""},
		{"--from 2 -n 2", "4,7,"},
		{"--from 2020-01-03T00:00:00Z --until end", "4,7,9,"},
		{"--from 2020-01-09T00:00:00Z --until end", "9,"},
		{"--group readers -n 2", "1,4,"},
		{"--group readers -n 2", "7,9,"}, // resumes at offset 5, which was removed
	} {
		if got := quietly(t, "consume sparse --format %o, "+row[0]+at); got != row[1] {
			t.Errorf("consume %s printed offsets %q, want %q", row[0], got, row[1])
		}
	}
	lags, err := c.GroupLag(t.Context(), protocol.GroupLagRequest{Groups: []string{"readers"}})
	if err != nil || lags.Groups[0].Lag != 0 {
		t.Errorf("the lag at the end is %+v, %v", lags, err)
	}
}

func testTopicGet(t *testing.T, at string) {
	must(t, "", strings.Fields("topic create pets --partitions 3 --set cleanup.policy=compact"+at)...)
	produce := "produce pets --raw --key-delimiter = --null-value NULL" + at
	must(t, "cat=1\ncat=2\ndog=3\ndog=NULL\nempty=\n=keyless\n\xff\x00=\xfe\x01\n", strings.Fields(produce)...)
	// Another client's partitioner puts keys elsewhere. Equal timestamps favour the higher partition.
	elsewhere := (client.PartitionOf([]byte("stray"), 3) + 1) % 3
	must(t, "stray=4\n", strings.Fields(fmt.Sprint(produce, " --partition ", elsewhere))...)
	must(t, "moved=old\n", strings.Fields(produce+" --partition 1")...)
	must(t, "moved=new\n", strings.Fields(produce+" --partition 2")...)
	for _, row := range []struct {
		arguments     string
		code          int
		out, problems string
	}{
		{"cat", cli.ExitOK, "2\n", ""},
		{"empty", cli.ExitOK, "\n", ""},
		{"stray", cli.ExitOK, "4\n", ""},
		{"moved -p 1", cli.ExitOK, "old\n", ""},
		{"moved -p 0", cli.ExitKeyMissing, "", `key "moved" not found in partition 0 of topic pets`},
		{"moved", cli.ExitOK, "new\n", "is in 2 partitions; using partition 2"},
		{"dog", cli.ExitKeyDeleted, "", `key "dog" was deleted`},
		{"fish", cli.ExitKeyMissing, "", "not found in topic pets"},
		{"ff00 --key-encoding hex --format %v", cli.ExitOK, "\xfe\x01", ""},
		{"/wA= --key-encoding base64", cli.ExitOK, "\xfe\x01\n", ""},
		{"f --key-encoding hex", cli.ExitUsage, "", "invalid hex key"},
		{"cat -p 3", cli.ExitFailed, "", "partition 3 of topic pets does not exist"},
		{"cat -p -2", cli.ExitUsage, "", "--partition"},
		{"", cli.ExitUsage, "", "expected a topic name and a key"},
	} {
		r := troupe(t, "", strings.Fields("topic get pets "+row.arguments+at)...)
		if r.code != row.code || r.out != row.out || !strings.Contains(r.problems, row.problems) ||
			row.problems == "" && r.problems != "" {
			t.Errorf("topic get pets %s: got %+v, want %+v", row.arguments, r, row)
		}
	}
	if got := must(t, "", "topic", "get", "pets", "", at[1:]); got != "keyless\n" {
		t.Errorf("the empty key has the value %q", got)
	}
	expectExit(t, "topic get pets ff00 --key-encoding hex --output json"+at, cli.ExitOK, `"status": "found"`, `"value_base64": "/gE="`)
	expectExit(t, "topic get pets moved --output json"+at, cli.ExitOK, `"value": "new"`, `"value": "old"`)
	expectExit(t, "topic get pets dog --output json"+at, cli.ExitKeyDeleted, `"status": "deleted"`, `"value": null`)
	expectExit(t, "topic get pets fish --output json"+at, cli.ExitKeyMissing, `"status": "missing"`, `"record": null`)
	expectExit(t, "consume pets --until end --format %k=%v, --null-value NULL"+at, cli.ExitOK, "dog=NULL,", "empty=,")
}

func testCompactErrors(t *testing.T, at string) {
	must(t, "", strings.Fields("topic create plain --partitions 1"+at)...)
	must(t, "a=1\na=2\n", strings.Fields("produce plain --key-delimiter ="+at)...)
	expectExit(t, "topic compact plain"+at, cli.ExitFailed, "TOPIC_NOT_COMPACTED", "troupe topic alter plain --set cleanup.policy=compact")
	expectExit(t, "topic compact absent"+at, cli.ExitFailed, "troupe topic list")
	if out := quietly(t, "topic describe plain"+at); strings.Contains(out, "COMPACTED END") {
		t.Errorf("a topic without compaction is described as\n%s", out)
	}
	must(t, "", strings.Fields("topic alter plain --set cleanup.policy=compact --set min.compaction.lag.ms=1h"+at)...)
	expectExit(t, "topic compact plain -p 1"+at, cli.ExitFailed, "the partition does not exist")
	expectExit(t, "topic compact plain"+at, cli.ExitOK, "2 to 2 records", "2 records not compacted yet because of min.compaction.lag.ms")
}
