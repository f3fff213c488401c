package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// startBilling starts a broker with the group billing, and returns its --broker flag.
func startBilling(t *testing.T) string {
	at := "--broker=" + troupetest.Start(t, troupetest.WithTopic("orders", 2), troupetest.WithTopic("refunds", 1)).Addr()
	must(t, "a\nb\nc\n", "produce", "orders", "--partition=0", at)
	must(t, "a\nb\n", "produce", "refunds", at)
	must(t, "", "group", "reset", "billing", "--offsets=orders:0=2,refunds:0=1", at)
	return at
}

// billingIsAt checks all offsets of the group billing.
func billingIsAt(offsets string) commandCase {
	return commandCase{"group delete billing --dry-run --output json", cli.ExitOK, `"before": "others=start,` + offsets + `"`}
}

func TestGroupChangesCanBeUndone(t *testing.T) {
	at, unchanged := startBilling(t), billingIsAt("orders@t16:0=2,1=0,refunds@t17:0=1")
	for _, change := range []string{"reset billing --to end --topic orders", "delete billing --topic refunds",
		"delete billing"} {
		got := troupe(t, "", strings.Fields("group "+change+" "+at)...)
		_, undo, found := strings.Cut(got.problems, "\n  troupe ")
		if !found || !strings.Contains(undo, "--broker") {
			t.Fatalf("%s: %+v", change, got)
		}
		for command := range strings.SplitSeq(undo, "\n  troupe ") {
			must(t, "", strings.Fields(command)...)
		}
		runCases(t, at, []commandCase{unchanged})
	}
	runCases(t, at, []commandCase{
		{"group reset billing --offsets orders@16:0=1", cli.ExitUsage, "such as t16"},
		{"group reset billing --to 2207-01-08", cli.ExitUsage, "is in the future"},
		{"topic trim orders --before 2207-01-08", cli.ExitUsage, "is in the future"},
		{"topic trim orders --before " + time.Now().Add(time.Hour).Format(time.RFC3339), cli.ExitUsage, "is in the future"},
		{"group reset billing --offsets=", cli.ExitUsage, "TOPIC:PARTITION=OFFSET"},
		{"group reset billing --offsets orders:0=1 --to end", cli.ExitUsage, "cannot be combined"},
		{"group reset billing --offsets orders:0=1,refunds:0=3", cli.ExitFailed, "refunds/0 ends at offset 2"},
		{"group reset billing --offsets orders:0=1,9=0", cli.ExitFailed, "UNKNOWN_TOPIC"},
		{"group reset billing --offsets orders:0=1 --dry-run", cli.ExitOK, "would reset"},
		unchanged,
		{"group reset billing --offsets orders:1=0", cli.ExitOK, ""},
		{"group reset billing --offsets orders:1=none", cli.ExitOK, ""},
		{"group reset billing --topic orders --partition 1 --shift 1", cli.ExitOK, "in 0 partitions"},
		{"topic trim refunds --before end", cli.ExitOK, ""},
		{"group reset billing --offsets refunds:0=0", cli.ExitOK, "no longer has offset 0"},
		{"group delete billing --output json", cli.ExitOK, `"before": "others=start,orders@t16:0=2,1=0,refunds@t17:0=2"`},
	})
}

// The group has a commit in orders/0. A member would start orders/1, which was added, and refunds at their oldest records.
func TestUndoAndBackupKeepStartsWithoutACommit(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("orders", 1), troupetest.WithTopic("refunds", 1))
	at, dir := "--broker="+b.Addr(), t.TempDir()
	must(t, "a\n", "produce", "orders", at)
	member, err := kgo.NewClient(kgo.SeedBrokers(b.KafkaAddr()), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders", "refunds"))
	if err != nil {
		t.Fatal(err)
	}
	err = member.CommitRecords(t.Context(), member.PollFetches(t.Context()).Records()...)
	if member.Close(); err != nil {
		t.Fatal(err)
	}
	must(t, "", "topic", "alter", "orders", "--partitions=2", at)
	must(t, "a\nb\n", "produce", "refunds", at)
	position := billingIsAt("orders@t16:0=1,1=0,refunds@t17:0=0")
	runCases(t, at, []commandCase{
		position,
		{"group reset billing --topic refunds --to end --dry-run --output json", cli.ExitOK, `"before": "refunds@t17:0=0"`},
		{"backup " + dir, cli.ExitOK, ""},
		{"group delete billing --topic orders", cli.ExitOK, "--offsets orders@t16:0=1,1=0 "},
		{"group delete billing", cli.ExitOK, "refunds@t17:0=0 "},
		{"restore " + dir + " --group billing", cli.ExitOK, ""},
		position,
		// A list that lacks a partition does not hide it, and a deletion affects only its own partition.
		{"group delete billing", cli.ExitOK, "troupe group reset billing --offsets others=start,orders@"},
		{"group reset billing --offsets orders:1=0,refunds:0=1", cli.ExitOK, ""},
		billingIsAt("orders@t16:0=0,1=0,refunds@t17:0=1"),
		{"group reset billing --offsets orders:1=none", cli.ExitOK, ""},
		billingIsAt("orders@t16:0=0,1=0,refunds@t17:0=1"),
		{"group reset billing --offsets orders:0=1,refunds:0=none", cli.ExitOK, ""},
		billingIsAt("orders@t16:0=1,1=0,refunds@t17:0=none"),
		{"group reset billing --topic refunds --to end --output json", cli.ExitOK, `"before": "refunds@t17:0=none"`},
		{"cluster settings --set deleted.topic.retention.ms=1d", cli.ExitOK, ""},
		{"topic delete orders", cli.ExitOK, ""},
		{"group delete billing", cli.ExitOK, "#   troupe group reset billing --offsets orders@t16:0=1,1=0 "},
	})
}

func TestUndoSkipsNothingInARecreatedTopic(t *testing.T) {
	at := startBilling(t)
	must(t, "", "cluster", "settings", "--set", "deleted.topic.retention.ms=1d", at)
	recreate := func() {
		must(t, "", "topic", "delete", "refunds", at)
		must(t, "", "topic", "create", "refunds", at)
		must(t, "a\nb\nc\n", "produce", "refunds", at)
	}
	_, undo, _ := strings.Cut(troupe(t, "", "group", "reset", "billing", "--to=end", at).problems, "\n  troupe ")
	recreate()
	runCases(t, at, []commandCase{billingIsAt("orders@t16:0=3,1=0,refunds@t18:0=0")})
	must(t, "", strings.Fields(undo)...)
	runCases(t, at, []commandCase{billingIsAt("orders@t16:0=2,1=0,refunds@t18:0=0"), {"topic delete orders", cli.ExitOK, ""}})
	must(t, "", strings.Fields(undo)...)
}

// After the deletion, the consumers run as a new group, and skip records in a new partition and in a new topic.
func TestListOfADeletedGroupUndoesWhatItsSuccessorSkipped(t *testing.T) {
	at := startBilling(t)
	var deleted struct{ Before string }
	if err := json.Unmarshal([]byte(must(t, "", "group", "delete", "billing", "--output=json", at)), &deleted); err != nil {
		t.Fatal(err)
	}
	must(t, "", "topic", "alter", "orders", "--partitions=3", at)
	must(t, "", "topic", "create", "returns", "--partitions=1", at)
	must(t, "a\n", "produce", "orders", "--partition=2", at)
	must(t, "a\n", "produce", "returns", at)
	runCases(t, at, []commandCase{
		{"group reset billing --offsets orders:0=3,2=1,returns:0=1", cli.ExitOK, ""},
		{"group reset billing --offsets " + deleted.Before, cli.ExitOK, ""},
		billingIsAt("orders@t16:0=2,1=0,2=0,refunds@t17:0=1,returns@t18:0=0"),
	})
}

func TestRestoreOneGroup(t *testing.T) {
	at, dir := startBilling(t), t.TempDir()
	restore, restored := "restore "+dir+" --group billing", billingIsAt("orders@t16:0=2,1=0,refunds@t17:0=1")
	runCases(t, at, []commandCase{
		{"group reset other --offsets orders:0=1", cli.ExitOK, ""},
		{"backup " + dir, cli.ExitOK, ""},
		{"group delete other", cli.ExitOK, ""},
		{"group reset billing --to end", cli.ExitOK, ""},
		{restore, cli.ExitFailed, "has other offsets in topic orders"},
		{"group delete billing", cli.ExitOK, ""},
		{restore + " --group=", cli.ExitUsage, "--group is empty"},
		{restore + " --all-access", cli.ExitUsage, "cannot be combined"},
		{restore + "s", cli.ExitFailed, "has no offsets of"},
		{restore + " --dry-run", cli.ExitOK, "would restore group billing"},
		{"group describe billing", cli.ExitFailed, "UNKNOWN_GROUP"},
		{restore, cli.ExitOK, "restored group billing"},
		{restore, cli.ExitOK, "restored group billing"},
		restored,
		{"group describe other", cli.ExitFailed, "UNKNOWN_GROUP"},
		{"topic delete refunds", cli.ExitOK, ""},
		{"topic create refunds", cli.ExitOK, ""},
		{"group delete billing", cli.ExitOK, ""},
		{restore, cli.ExitFailed, "is not the one in backup 1"},
		{restore + " --exclude-topic refunds", cli.ExitOK, ""},
		billingIsAt("orders@t16:0=2,1=0"),
		{"topic delete refunds", cli.ExitOK, ""},
		{"restore " + dir + " --topic refunds", cli.ExitOK, ""},
		{"group delete billing", cli.ExitOK, ""},
		{restore, cli.ExitOK, ""},
		billingIsAt("orders@t16:0=2,1=0,refunds@t19:0=1"),
	})
}

func TestSuggestedCommandsKeepTheLogin(t *testing.T) {
	file := filepath.Join(t.TempDir(), "staging.yaml")
	if err := os.WriteFile(file, []byte("broker: "+strings.TrimPrefix(startBilling(t), "--broker=")), 0o600); err != nil {
		t.Fatal(err)
	}
	flag := " --login " + cli.ShellWord(file)
	runCases(t, "--login="+file, []commandCase{
		{"group delete billing", cli.ExitOK, "refunds@t17:0=1" + flag},
		{"group list", cli.ExitOK, "--group NAME" + flag},
		{"queue describe q", cli.ExitFailed, "troupe queue list" + flag},
	})
}

func TestGroupResetAcceptsTheOffsetAfterAMarker(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := transactionTest{t, startBroker(t).Gateway}
	c.run("", "topic create orders --partitions 1", cli.ExitOK)
	c.run("a\n", "produce orders --transaction import", cli.ExitOK)
	c.prints("consume orders -n 1", "a\n") // waits for the marker
	c.run("", "group reset billing --offsets orders:0=2", cli.ExitOK)
	c.run("", "group reset billing --offsets orders:0=3", cli.ExitFailed, "ends at offset 2")
}
