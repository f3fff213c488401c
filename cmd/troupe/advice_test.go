package main

import (
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
)

func TestAdviceForDeletedTopics(t *testing.T) {
	const undelete = "`troupe topic undelete orders --broker "
	runCases(t, startBilling(t), []commandCase{
		{"cluster settings --set deleted.topic.retention.ms=1d", cli.ExitOK, ""},
		{"topic delete orders", cli.ExitOK, undelete},
		{"topic describe orders", cli.ExitFailed, undelete},
		{"consume orders --until end", cli.ExitFailed, undelete},
		{"produce orders", cli.ExitFailed, undelete},
		{"topic describe absent", cli.ExitFailed, "troupe topic create"},
		{"topic create orders", cli.ExitOK, ""},
		{"consume orders --partition 99", cli.ExitFailed, "troupe topic list"},
		{"topic delete orders --purge", cli.ExitOK, "`troupe topic purge orders --id t"},
	})
}

func TestAdviceForTooManyHeaders(t *testing.T) {
	line := "produce orders " + startBilling(t) + strings.Repeat(" -H a:b", client.MaxHeaders+1)
	if got := troupe(t, "a\n", strings.Fields(line)...); !strings.Contains(got.problems, "send fewer headers") {
		t.Errorf("got %+v", got)
	}
}
