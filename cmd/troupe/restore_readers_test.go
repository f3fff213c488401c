package main

import (
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/troupetest"
)

func TestRestoreGivesATopicNoNewReaders(t *testing.T) {
	at, dir := "--broker="+troupetest.Start(t, troupetest.WithTopic("pay", 1)).Addr(), t.TempDir()
	restore := "restore " + dir + " --topic pay"
	runCases(t, at, []commandCase{
		{"acl allow bob read topic:tmp-*", cli.ExitOK, ""},
		{"backup " + dir, cli.ExitOK, ""},
		{restore + " --as tmp-pay", cli.ExitFailed, `may let User:bob read topic "tmp-pay"`},
		{restore + " --as old-pay", cli.ExitOK, ""},
		{"topic delete pay", cli.ExitOK, ""},
		{"acl allow eve read topic:pay", cli.ExitOK, ""},
		{restore, cli.ExitFailed, "may let User:eve read"},
		{restore + " --accept-new-readers", cli.ExitOK, ""},
	})
}
