package main

import (
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/troupetest"
)

func TestResetTargets(t *testing.T) {
	runCases(t, startBilling(t), []commandCase{
		{"group reset billing --to 1431857103000", cli.ExitFailed, "2015-05-17T10:05:03Z"},
		{"group reset billing --to 20270104", cli.ExitFailed, "beyond the end of every partition"},
		{"group reset billing --to end --topic orders -p -2", cli.ExitUsage, "omit it for all"},
		billingIsAt("orders@t16:0=2,1=0,refunds@t17:0=1"),
		{"group reset billing --to 3", cli.ExitOK, ""},
		billingIsAt("orders@t16:0=3,1=0,refunds@t17:0=2"),
		{"queue create q --topic orders", cli.ExitOK, ""},
		{"queue reset q --to 1431857103", cli.ExitFailed, "2015-05-17T10:05:03Z"},
		{"queue reset q --to 20270104", cli.ExitFailed, "beyond the end of every partition"},
		{"topic trim orders --before end -p -2", cli.ExitUsage, "omit it for all"},
		{"topic trim orders --before --1h", cli.ExitUsage, "such as -1h"},
		{"topic alter orders --set retention.ms=6M", cli.ExitUsage, "write 6m for minutes"},
		{"queue describe q", cli.ExitOK, "3 waiting"},
	})
}

func TestDryRunsOfALiveGroup(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("orders", 1), troupetest.WithTopic("refunds", 1))
	at := "--broker=" + b.Addr()
	must(t, "a\n", "produce", "orders", at)
	must(t, "", "group", "reset", "billing", "--offsets=orders:0=0,refunds:0=0", at)
	member, err := b.Client(t).Group(t.Context(), "billing", []string{"orders"})
	if err != nil {
		t.Fatal(err)
	}
	defer member.Close()
	if err := member.Poll(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	for _, mode := range []string{" --dry-run", ""} {
		runCases(t, at, []commandCase{
			{"group reset billing --to start" + mode, cli.ExitFailed, "has 1 member"},
			{"group reset billing --offsets orders:0=0" + mode, cli.ExitFailed, "has 1 member"},
			{"group delete billing" + mode, cli.ExitFailed, "troupe group members"},
			{"group delete billing --topic orders" + mode, cli.ExitFailed, "troupe group members"},
			{"group delete absent" + mode, cli.ExitFailed, "UNKNOWN_GROUP"},
			{"group delete billing --topic refunds" + mode, cli.ExitOK, "refunds@t17:0=0"},
		})
	}
}
