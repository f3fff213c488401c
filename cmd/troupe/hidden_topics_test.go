package main

import (
	"slices"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/troupetest"
)

func TestHiddenTopicsAreNotNamed(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithUser("ann", "a long test password", "all"))
	password := privateFile(t, "password", []byte("a long test password"))
	ann := []string{"--broker", b.Addr(), "--user", "ann", "--password-file", password}
	for _, command := range []string{
		"topic create a.t", "topic create payroll", "queue create a.q --topic a.t --topic payroll --max-deliveries 2 --backoff 0s",
		"queue create a.letters --topic a.t --dead-letters payroll.dead", "group reset a.g --offsets a.t:0=0,payroll:0=0",
		"produce payroll", "queue work a.q --until drained -- false",
		"acl deny ann all topic:payroll*",
	} {
		must(t, "a record\n", slices.Concat(ann, strings.Fields(command))...)
	}
	for command, want := range map[string]string{
		"queue dead a.q": "may not describe", "queue redrive a.q": "may not describe",
		"queue delete a.q": "may not describe", "queue reset a.q --to start": "may not describe",
		"queue dead a.letters": "may not describe", "queue redrive a.letters": "may not describe",
		"group delete a.g": "also read topics that you may not describe",
	} {
		got := troupe(t, "", append(strings.Fields(command), ann...)...)
		if text := got.out + got.problems; !strings.Contains(text, want) || strings.Contains(text, "payroll") || got.code == cli.ExitUsage {
			t.Errorf("%s: %+v", command, got)
		}
	}
}

func TestPartlyVisibleQueuesSaySo(t *testing.T) {
	t.Parallel()
	const secret = "a long test password"
	b := troupetest.Start(t, troupetest.WithTopic("a.t", 1), troupetest.WithTopic("payroll", 1),
		troupetest.WithUser("root", secret, "all"), troupetest.WithUser("ann", secret, "all topic:a.t group:a.q"))
	login := "--broker=" + b.Addr() + " --password-file=" + privateFile(t, "password", []byte(secret)) + " --user="
	for _, command := range []string{"queue create a.q --topic a.t,payroll", "queue create other --topic payroll", "acl allow ann describe cluster"} {
		expectExit(t, command+" "+login+"root", cli.ExitOK)
	}
	ann := " " + login + "ann"
	expectExit(t, "queue list"+ann, cli.ExitOK, "has hidden topics", "-       not authorized")
	expectExit(t, "queue describe a.q"+ann, cli.ExitOK, "also reads topics that you may not describe")
	expectExit(t, "queue work a.q --until drained"+ann+" -- true", cli.ExitFailed, "also reads topics that you may not read")
	expectExit(t, "queue work a.q --topic a.t --until drained"+ann+" -- true", cli.ExitOK)
	expectExit(t, "queue delete a.q --dry-run"+ann, cli.ExitFailed, "would be refused")

	expectExit(t, "acl allow ann describe topic:payroll "+login+"root", cli.ExitOK)
	must(t, "a job\n", strings.Fields("produce payroll "+login+"root")...)
	expectExit(t, "queue work a.q --until drained"+ann+" -- true", cli.ExitFailed, "this worker does not get their records", "get that permission")
	expectExit(t, "queue delete a.q --dry-run"+ann, cli.ExitFailed, "would be refused")
	expectExit(t, "queue delete a.q --topic a.t --dry-run"+ann, cli.ExitOK, "would delete")
}
