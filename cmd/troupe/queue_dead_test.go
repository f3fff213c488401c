package main

import (
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// commandCase is a command line, and what it must return and print.
type commandCase struct {
	line string
	code int
	want string // part of the output
}

func runCases(t *testing.T, at string, cases []commandCase) {
	t.Helper()
	for _, c := range cases {
		got := troupe(t, "", append([]string{at}, strings.Fields(c.line)...)...)
		if got.code != c.code || !strings.Contains(got.out+got.problems, c.want) {
			t.Errorf("troupe %s: exit %d\n%s%s\nwant exit %d with %q", c.line, got.code, got.out, got.problems, c.code, c.want)
		}
	}
}

func TestQueueDeadRecords(t *testing.T) {
	testenv.Long(t)
	at := "--broker=" + troupetest.Start(t, troupetest.WithTopic("jobs", 1)).Addr()
	must(t, "", "queue", "create", "q", "--topic=jobs", "--dead-letters=dead", at)
	must(t, "ann:Timeout\nanna:refused\nben:timeout\ncat:\x1b[2J\n", "produce", "jobs", "--key-delimiter=:", "-H", "by:web", at)
	must(t, "", at, "queue", "work", "q", "--until=drained", "--", "sh", "-c", `echo "$(cat) $TROUPE_RECORD_H_BY" >&2; exit 65`)
	runCases(t, at, []commandCase{
		{"queue dead q", cli.ExitOK, `"exit status 65: \x1b[2J web"`},
		{"queue dead q --key ann --output json", cli.ExitOK, `"reason":"exit status 65: Timeout web","copy":"complete","key":"ann"`},
		{"queue dead q --key an", cli.ExitOK, "No dead record of queue q matches"},
		{"queue redrive q --reason=", cli.ExitUsage, "--reason is empty"},
		{"queue redrive q --record 2", cli.ExitUsage, "TOPIC/PARTITION@OFFSET"},
		{"queue redrive q --record jobs/0@1,jobs/0@9", cli.ExitFailed, "jobs/0@9 is not a dead record"},
		{"queue redrive q --reason absent", cli.ExitFailed, "no dead record of queue q matches"},
		{"queue redrive q --reason timeout --dry-run", cli.ExitOK, "would redrive 2 records"},
		{"queue discard q", cli.ExitUsage, "--all"},
		{"queue discard q --all --dry-run", cli.ExitOK, "would discard 4 dead records"},
		{"queue describe q", cli.ExitOK, "0 waiting"},
		{"queue redrive q --key ann", cli.ExitOK, "redrove 1 record"},
		{"queue work q --until drained -- cat", cli.ExitOK, "Timeout1 accepted"},
		{"queue discard q --record jobs/0@3", cli.ExitOK, "discarded 1 dead record"},
		{"queue redrive q --dry-run --output json", cli.ExitOK, `"redriven": 2`},
		{"queue redrive q", cli.ExitOK, "redrove 2 records"},
		{"queue work q --until drained -- cat", cli.ExitOK, "refusedtimeout2 accepted"},
		{"queue dead q", cli.ExitOK, "has no dead records"},
	})
}
