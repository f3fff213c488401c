package main

import (
	"slices"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

func TestDeleteKeyOfAnyPartitioner(t *testing.T) {
	testenv.Long(t)
	at := "--broker=" + troupetest.Start(t, troupetest.WithTopic("plain", 1)).Addr()
	must(t, "", at, "topic", "create", "accounts", "--partitions=12", "--set=cleanup.policy=compact")
	for _, name := range []string{"java", "librdkafka", "sarama"} {
		must(t, "ben:"+name+"\n", at, "produce", "accounts", "--key-delimiter=:", "--partitioner="+name)
	}
	must(t, "ben:-\n", at, "produce", "accounts", "--key-delimiter=:", "--null-value=-")
	must(t, "ann:1\n\x01:\n", at, "produce", "accounts", "--key-delimiter=:", "-p0", "-H__key_schema_id:x", "-Hby:web")
	runCases(t, at, []commandCase{
		{"produce accounts --partitioner crc", cli.ExitUsage, "must be java, librdkafka or sarama"},
		{"produce accounts --partitioner sarama -p 1", cli.ExitUsage, "cannot be combined"},
		{"topic get accounts ben", cli.ExitKeyDeleted, "another partition still has a value"},
		{"topic delete-key accounts ben --dry-run", cli.ExitOK, `would delete key "ben"`},
		{"topic delete-key accounts ben", cli.ExitOK, "from topic accounts, partitions 5, 10\n"},
		{"topic delete-key accounts ben", cli.ExitOK, "nothing changed"},
		{"topic delete-key accounts bob", cli.ExitKeyMissing, "not found"},
		{"topic delete-key accounts bob --if-exists --output json", cli.ExitOK, `"found": false`},
		{"topic delete-key accounts 01 --key-encoding hex", cli.ExitOK, "partition 0\n"},
		{"topic delete-key plain ben", cli.ExitFailed, "is not compacted"},
		{"topic compact accounts", cli.ExitOK, ""},
	})
	got := strings.Fields(must(t, "", at, "consume", "accounts", "--until=end", "--null-value=-", `--format=%k=%v/%h\n`))
	slices.Sort(got)
	want := []string{"\x01=-/__key_schema_id=x", "ann=1/__key_schema_id=x,by=web", "ben=-/", "ben=-/", "ben=-/"}
	if !slices.Equal(got, want) {
		t.Errorf("compaction has kept %q, want %q", got, want)
	}
}

func TestDeleteKeyStartsACompaction(t *testing.T) {
	testenv.Long(t)
	b := troupetest.Start(t, troupetest.WithCompactedTopic("accounts", 1),
		troupetest.WithUser("ann", "open sesame", "all topic:accounts"),
		troupetest.WithUser("ben", "open sesame", "read,write topic:accounts"))
	at := "--broker=" + b.Addr()
	t.Setenv("TROUPE_PASSWORD", "open sesame")
	must(t, "a:private\nb:private\nc:public\n", at, "--user=ann", "produce", "accounts", "--key-delimiter=:")
	runCases(t, at, []commandCase{
		{"--user=ben topic delete-key accounts a", cli.ExitOK, "needs the alter permission"},
		{"--user=ann topic delete-key accounts a", cli.ExitOK, "started the compaction"},
		{"--user=ann topic delete-key accounts b --output json", cli.ExitOK, `"compaction": "started"`},
	})
	awaitMatch(t, at+" --user=ann consume accounts --until=end", `^\s*public\s*$`)
	runCases(t, at, []commandCase{
		{"--user=ann topic alter accounts --set min.compaction.lag.ms=1h", cli.ExitOK, ""},
		{"--user=ann topic delete-key accounts c", cli.ExitOK, "delays their compaction"},
	})
}
