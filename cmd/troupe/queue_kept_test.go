package main

import (
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

func TestQueueKeepsExhaustedRecords(t *testing.T) {
	testenv.Long(t)
	at := "--broker=" + troupetest.Start(t, troupetest.WithTopic("jobs", 1), troupetest.WithTopic("more", 1)).Addr()
	must(t, "", "queue", "create", "q", "--topic=jobs,more", "--max-deliveries=1", at)
	must(t, "ann:a\nben:b\ncat:c\ndan:d\n", "produce", "jobs", "--key-delimiter=:", at)
	must(t, "eve:e\nfay:f\n", "produce", "more", "--key-delimiter=:", at)
	must(t, "", at, "queue", "work", "q", "--until=drained", "--", "sh", "-c", `echo "no $(cat)" >&2; exit 1`)
	runCases(t, at, []commandCase{
		{"queue describe q", cli.ExitOK, "6 dead records kept"},
		{"queue list", cli.ExitOK, "keeps dead records"},
		{"queue dead q --key eve --output json", cli.ExitOK, `"reason":"exit status 1: no e","copy":"complete","key":"eve","value":"e"`},
		{"queue redrive q --dry-run", cli.ExitOK, "would redrive 6 records"},
		{"queue redrive q --record more/0@0", cli.ExitOK, "redrove 1 record of queue q\n"},
		{"queue work q --until drained -- cat", cli.ExitOK, "e1 accepted"},
		{"queue discard q --key ben", cli.ExitOK, "discarded 1 dead record"},
		{"queue redrive q --record jobs/0@1", cli.ExitFailed, "jobs/0@1 is not a dead record"},
		{"queue delete q --dry-run", cli.ExitOK, "4 kept dead records"},
		{"queue redrive q", cli.ExitOK, "redrove 4 records"},
		{"queue work q --until drained -- true", cli.ExitOK, "4 accepted"},
		{"queue dead q", cli.ExitOK, "has no dead records"},
	})
}
