package main

import (
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

func TestMigrateRejectsBadArguments(t *testing.T) {
	for arguments, want := range map[string]string{
		"run":                                        "--from is required",
		"run --from 127.0.0.1:1 --topic=":            "--topic is empty",
		"run --from 127.0.0.1:1 --rate fast":         "--rate",
		"run --from 127.0.0.1:1 --metrics 9650":      "must be HOST:PORT",
		"cutover --from 127.0.0.1:1":                 "pass --fence",
		"cutover --from 127.0.0.1:1 --abort --fence": "cannot be combined",
	} {
		r := troupe(t, "", append([]string{"migrate"}, strings.Fields(arguments)...)...)
		if r.code != cli.ExitUsage || !strings.Contains(r.problems, want) {
			t.Errorf("migrate %s: got %+v, want a usage error with %q", arguments, r, want)
		}
	}
}

func TestMigrateCommands(t *testing.T) {
	testenv.Long(t)
	source, target := troupetest.Start(t, troupetest.WithTopic("orders", 1)), troupetest.Start(t)
	migrate := func(code int, arguments string, wants ...string) {
		t.Helper()
		all := append([]string{"migrate", "--from", source.KafkaAddr(), "--broker", target.Addr()}, strings.Fields(arguments)...)
		r := troupe(t, "", all...)
		text := strings.Join(strings.Fields(r.out+r.problems), " ")
		for _, want := range wants {
			if r.code != code || !strings.Contains(text, want) {
				t.Fatalf("migrate %s: got %+v, want status %d and %q", arguments, r, code, want)
			}
		}
	}
	produce := func(lines string) { must(t, lines, "produce", "orders", "--broker", source.Addr()) }
	produce("a\nb\n")
	migrate(cli.ExitOK, "status", "orders - pending")
	migrate(cli.ExitOK, "run --until-caught-up --rate 1MiB --metrics 127.0.0.1:0", "copied 2 records", "1 topic, 0 groups, lag 0")
	produce("c\n")
	migrate(cli.ExitOK, "status --partitions", "orders 0 mirroring 2 3 1")
	migrate(cli.ExitOK, "run --until-caught-up --output json", `"copied":3`, `"records":1`)
	migrate(cli.ExitOK, "cutover --abort", "no selected topic is fenced")
	migrate(cli.ExitOK, "cutover --producers-stopped --quiet-period 0", "cut over orders (1 partition)")
	produce("late\n")
	migrate(cli.ExitIncomplete, "status --output json", `"state": "cut-over"`, "orders/0: offsets 3 to 3")
	migrate(cli.ExitIncomplete, "run", "orders/0: offsets 3 to 3")
}
