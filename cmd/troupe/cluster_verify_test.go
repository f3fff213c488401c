package main

import (
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
)

// TestVerifyAlone checks that a single broker has nothing to compare, and that this is not an
// error.
func TestVerifyAlone(t *testing.T) {
	broker, _ := serving(t)
	on := func(in string, arguments ...string) result {
		return troupe(t, in, append(arguments, "--broker", broker.Gateway)...)
	}
	on("", "topic", "create", "pets", "--partitions", "2")
	on("a record\n", "produce", "pets")
	if got := on("", "cluster", "verify"); got.code != cli.ExitOK || strings.Count(got.out, "one replica, nothing to compare") != 3 {
		t.Errorf("exit %d\n%s%s", got.code, got.out, got.problems)
	}
	if got := on("", "cluster", "verify", "pets/1", "--output", "json"); got.code != cli.ExitOK || !strings.Contains(got.out, `"result": "single"`) {
		t.Errorf("exit %d\n%s%s", got.code, got.out, got.problems)
	}
	for _, w := range []struct {
		code      int
		arguments []string
	}{
		{cli.ExitFailed, []string{"none"}}, {cli.ExitFailed, []string{"pets/9"}}, {cli.ExitUsage, []string{"pets/x"}}, {cli.ExitUsage, []string{"--rate", "fast"}},
		{cli.ExitUsage, []string{"--wait", "-1s"}},
	} {
		if got := on("", append([]string{"cluster", "verify"}, w.arguments...)...); got.code != w.code {
			t.Errorf("%v: exit %d\n%s%s", w.arguments, got.code, got.out, got.problems)
		}
	}
}
