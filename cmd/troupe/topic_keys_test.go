package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// keyStep is a command with its input, its exit code, and texts in its output.
type keyStep struct {
	in, line      string
	code          int
	out, problems string
}

func runKeySteps(t *testing.T, b *troupetest.Broker, steps []keyStep) {
	t.Helper()
	for _, s := range steps {
		got := troupe(t, s.in, append([]string{"--broker=" + b.Addr()}, strings.Fields(s.line)...)...)
		out := strings.Join(strings.Fields(got.out), " ")
		if got.code != s.code || !strings.Contains(out, s.out) || !strings.Contains(got.problems, s.problems) {
			t.Errorf("troupe %s: exit %d\n%s%s\nwant exit %d with %q and %q", s.line, got.code, got.out, got.problems, s.code, s.out, s.problems)
		}
	}
}

func TestProduceAndGetByKey(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("plain", 1))
	runKeySteps(t, b, []keyStep{
		{line: "topic create ev -p 12 --set key.index=librdkafka"},
		{line: "topic get ev ben --history", code: cli.ExitKeyMissing, problems: `key "ben" not found`},
		{line: "topic get ev ben --output json", code: cli.ExitKeyMissing, out: `"version": null`},
		{in: "x\n", line: "produce ev --key ben --if-version 0", code: cli.ExitConflict, problems: "the key has no records"},
		{in: "a\n", line: "produce ev --key ben --if-new", problems: "\nversion 0\n"},
		{in: "x\n", line: "produce ev --key ben --if-new", code: cli.ExitConflict, problems: "already exists, with version 0"},
		{in: "b\nc\n", line: "produce ev --key ben --if-version 0 --id one", problems: "\nversion 2\n"},
		{in: "x\n", line: "produce ev --key ben --if-version 0", code: cli.ExitConflict, problems: "has version 2 and not 0"},
		{in: "ben:d\n", line: "produce ev --key-delimiter :"},
		{in: "ben:x\n", line: "produce ev --key-delimiter : --partitioner java", code: cli.ExitFailed, problems: "key.index=librdkafka"},
		{in: "b\nc\n", line: "produce ev --key ben --if-version 0 --id one", problems: `wrote nothing: an earlier append with the ID "one" has made version 2`},
		{in: "b\n", line: "produce ev --key 62656e --key-encoding hex --id one --output json", out: `"version": 2, "duplicate": true, "acknowledged": 0`},
		{in: `{"value":"x"}` + "\n" + `{"key":"bob","value":"x"}`, line: "produce ev --key ben --format json", code: cli.ExitFailed, problems: "line 2 of standard input: the record's key differs"},
		{line: "produce ev --key ben --if-version 9", code: cli.ExitFailed, problems: "the input has no records"},
		{in: "x\n", line: "produce plain --key ben", code: cli.ExitFailed, problems: "--key-delimiter"},

		{line: "topic get ev ben", out: "d", problems: "version 3\n"},
		{line: "topic get ev YmVu --key-encoding base64 --output json", out: `"version": 3`},
		{line: "topic get ev ben --history --format %o=%v,", out: "0=a,1=b,2=c,3=d,", problems: "version 3\n"},
		{line: "topic get ev ben --history --reverse", out: "d c b a", problems: "version 3\n"},
		{line: "topic get ev ben --history --output json", out: `"status": "found", "version": 3, "complete": true, "records": [ {`},
		{line: "topic get plain ben --history", code: cli.ExitFailed, problems: "--set key.index=java"},
		{in: "-\n", line: "produce ev --key ben --null-value -"},
		{line: "topic get ev ben", code: cli.ExitKeyDeleted, problems: "was deleted"},
		{line: "topic get ev ben --history --null-value gone", code: cli.ExitKeyDeleted, out: "a b c d gone", problems: "was deleted"},
		{line: "topic trim ev --before end"},
		{in: "e\n", line: "produce ev --key ben --if-new"},
		{line: "topic get ev ben --history", out: "e", problems: "the history may be incomplete"},
	})
	var lines strings.Builder
	for i := range 2100 { // three pages
		fmt.Fprintln(&lines, i)
	}
	must(t, lines.String(), "--broker="+b.Addr(), "produce", "ev", "--key=long")
	if got := must(t, "", "--broker="+b.Addr(), "topic", "get", "ev", "long", "--history"); got != lines.String() {
		t.Errorf("a long history has %d lines", strings.Count(got, "\n"))
	}
}

func TestGetByKeyDecodes(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	runKeySteps(t, troupetest.Start(t), []keyStep{
		{line: "topic create ev --set key.index=java"},
		{in: `{"type":"record","name":"E","fields":[{"name":"n","type":"int"}]}`, line: "schema register ev-value - --type avro"},
		{in: `{"n":7}`, line: "produce ev --key ann --schema ev-value"},
		{line: "topic get ev ann --decode", out: `{"n":7}`},
		{line: "topic get ev ann --history --decode --output json", out: `"value": { "n": 7 }`},
	})
}

func TestKeyFlagsThatConflict(t *testing.T) {
	lines := []string{
		"produce t --if-new", "produce t --if-version 0", "produce t --id x", "produce t --key-encoding hex", "produce t --key=",
		"topic get t k --reverse", "topic get t k --history -p 0",
	}
	for _, flags := range []string{
		"--if-new --if-version 0", "--if-version -1", "--id=", "--key-encoding hex", "--key-delimiter :", "--key-regex .", "--key-schema s",
		"-p 0", "--format json --keep-partition", "--partitioner java", "--expect-end 0", "--transaction x", "--acks leader",
	} {
		lines = append(lines, "produce t --key k "+flags)
	}
	at := "--broker=" + freeAddress(t)
	for _, line := range lines {
		if got := troupe(t, "x\n", append(strings.Fields(line), at)...); got.code != cli.ExitUsage || strings.Contains(got.problems, "unknown flag") {
			t.Errorf("troupe %s: %+v", line, got)
		}
	}
}

func TestIndexOfAnExistingTopic(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	b := troupetest.Start(t)
	describe := "--broker=" + b.Addr() + " topic describe accounts"
	runKeySteps(t, b, []keyStep{
		{line: "topic create accounts -p 12 --set cleanup.policy=compact"},
		{in: "ben:1\nann:2\n", line: "produce accounts --key-delimiter : --partitioner sarama"},
		{line: "topic describe accounts --output json", out: `"key_index": null`},
		{line: "topic alter accounts --set key.index=sarama --dry-run", out: "key.index none (default) sarama", problems: "only keys that the sarama partitioner"},
		{line: "topic alter accounts --set key.index=java", code: cli.ExitFailed, problems: "use --set key.index=sarama, which fits all"},
		{line: "topic alter accounts --set key.index=java --allow-misplaced"},
		{line: "topic alter accounts -p 13 --dry-run", code: cli.ExitUsage, problems: "cannot get more partitions"},
	})
	awaitMatch(t, describe, `partitioner java, ready, .*\nmisplaced keys: \d records? .*set key.index to the partitioner that wrote them`)
	runKeySteps(t, b, []keyStep{
		{line: "topic get accounts ben", out: "1"},
		{line: "topic get accounts ben --history", code: cli.ExitFailed, problems: "MISPLACED_KEYS"},
		{in: "x\n", line: "produce accounts --key ben --if-new", code: cli.ExitFailed, problems: "MISPLACED_KEYS"},
		{line: "topic delete-key accounts ben", out: `deleted key "ben"`},
		{line: "topic get accounts ben", code: cli.ExitKeyDeleted},
		{line: "topic alter accounts --set key.index=sarama"},
	})
	awaitMatch(t, describe, `partitioner sarama, ready, .*\nmisplaced keys: none\n`)
	runKeySteps(t, b, []keyStep{
		{line: "topic describe accounts --output json", out: `"unindexed_offsets": 0, "misplaced_records": 0`},
		{line: "topic delete-key accounts bob", code: cli.ExitKeyMissing},
		{line: "topic delete-key accounts ann", out: `deleted key "ann"`, problems: "started the compaction"},
		{line: "topic get accounts ann", code: cli.ExitKeyDeleted},
	})
}

func TestIndexReplacesInheritedRetention(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	b := troupetest.Start(t)
	kafka, err := kgo.NewClient(kgo.SeedBrokers(b.KafkaAddr()))
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "ev", NumPartitions: 1, ReplicationFactor: 1}}
	if _, err := create.RequestWith(t.Context(), kafka); err != nil {
		t.Fatal(err)
	}
	runKeySteps(t, b, []keyStep{
		{line: "topic alter ev --set key.index=java", out: "retention.ms 604800000 (default) -1 (default)", problems: "inherits no retention"},
		{line: "topic alter ev --unset key.index --dry-run", problems: "refuses this change until the topic has its own"},
		{line: "topic alter ev --unset key.index", code: cli.ExitFailed, problems: "set retention.ms on it too"},
		{line: "topic alter ev --unset key.index --set retention.ms=-1", out: "key.index java none (default)"},
	})
}

// startIndexedSource returns a broker whose topic ev has a history, and its last version.
func startIndexedSource(t *testing.T) (*troupetest.Broker, client.Version) {
	t.Helper()
	b := troupetest.Start(t)
	runKeySteps(t, b, []keyStep{
		{line: "topic create ev -p 3 --set key.index=sarama"},
		{in: "a\nb\n", line: "produce ev --key ben --if-new --id one"},
		{line: "topic create kv --set key.index=java --set cleanup.policy=compact"},
		{in: "old\nnew\n", line: "produce kv --key ben"},
		{line: "topic compact kv"},
	})
	_, version, err := b.Client(t).ReadNewest(t.Context(), "ev", []byte("ben"))
	if err != nil {
		t.Fatal(err)
	}
	return b, version
}

// checkIndexedCopy checks a writable copy of the topic of startIndexedSource.
func checkIndexedCopy(t *testing.T, b *troupetest.Broker, original client.Version) {
	t.Helper()
	_, err := b.Client(t).AppendKey(t.Context(), "ev", []byte("ben"), client.AppendOptions{If: client.IfVersion(original)}, &client.Record{})
	if !errors.As(err, new(*client.ConflictError)) {
		t.Errorf("an append with a version from the source: %v", err)
	}
	repeat := client.AppendOptions{If: client.IfVersion(original), ID: "one"}
	if got, err := b.Client(t).AppendKey(t.Context(), "ev", []byte("ben"), repeat, &client.Record{}); err != nil || !got.Duplicate {
		t.Errorf("a repeat of an append that the copy has: %+v, %v", got, err)
	}
	repeat.ID = "two"
	if _, err := b.Client(t).AppendKey(t.Context(), "ev", []byte("ben"), repeat, &client.Record{}); !errors.As(err, new(*client.ConflictError)) {
		t.Errorf("a repeat of an append that the copy lacks: %v", err)
	}
	if h, err := b.Client(t).ReadKey(t.Context(), "kv", []byte("ben"), client.KeyQuery{}); err != nil || len(h.Records) != 1 || h.Complete {
		t.Errorf("a history that was compacted in the source: %+v, %v", h, err)
	}
	runKeySteps(t, b, []keyStep{
		{line: "topic get ev ben --history --output json", out: `"version": 1, "complete": true`},
		{line: "topic describe ev", out: "partitioner sarama, ready"},
		{in: "a\nb\n", line: "produce ev --key ben --if-new --id one", problems: "wrote nothing"},
		{in: "c\n", line: "produce ev --key ben --if-version 1"},
		{in: "d\n", line: "produce ev --key ann --if-new"},
		{line: "topic get ev ben --history", out: "a b c"},
	})
}

func TestRestoreOfAnIndexedTopic(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	source, version := startIndexedSource(t)
	target, directory := troupetest.Start(t), filepath.Join(t.TempDir(), "backups")
	must(t, "", "--broker="+source.Addr(), "backup", directory)
	must(t, "", "--broker="+target.Addr(), "restore", directory)
	checkIndexedCopy(t, target, version)
}

func TestMigrationOfAnIndexedTopic(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	source, version := startIndexedSource(t)
	target, from := troupetest.Start(t), " --from "+source.KafkaAddr()+" --from-broker "+source.Addr()
	runKeySteps(t, source, []keyStep{{line: "topic create off --set key.index=java"}, {line: "topic create on"}, {in: "ann:1\n", line: "produce on --key-delimiter :"}})
	runKeySteps(t, target, []keyStep{
		{line: "migrate run --until-caught-up" + from},
		{line: "topic get ev ben --history", out: "a b"},
	})
	// An append waits for the cut-over, and says why.
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	writer := target.Client(t, client.WithTrouble(func(string, int32, error) { stop() }))
	_, err := writer.AppendKey(ctx, "ev", []byte("ben"), client.AppendOptions{}, &client.Record{})
	if !client.Retriable(err) || !strings.Contains(err.Error(), "mirror") || ctx.Err() == nil {
		t.Errorf("an append to the mirror: %v", err)
	}
	runKeySteps(t, source, []keyStep{{line: "topic alter off --unset key.index"}, {line: "topic alter on --set key.index=java"}})
	runKeySteps(t, target, []keyStep{
		{line: "migrate cutover --producers-stopped --quiet-period 0" + from},
		{line: "topic describe off --output json", out: `"key_index": null`},
		{line: "topic get on ann --history", out: "1"},
	})
	checkIndexedCopy(t, target, version)
}
