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
