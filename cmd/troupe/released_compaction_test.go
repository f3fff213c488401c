package main

import (
	"slices"
	"strings"
	"testing"
)

// confirmLegacyPolicy checks that the topic "compact", which a release created with that policy and
// with three records of one key, is compacted only after its owner has set the policy again.
func confirmLegacyPolicy(t *testing.T, at []string) {
	t.Helper()
	const confirm = "topic alter compact --set cleanup.policy=compact"
	run := func(command string) string { return must(t, "", slices.Concat(strings.Fields(command), at)...) }
	wantValues := func(want ...string) {
		t.Helper()
		if got := strings.Fields(run("consume compact --partition 0 --until end")); !slices.Equal(got, want) {
			t.Fatalf("the topic has the values %q, want %q", got, want)
		}
	}
	awaitOutput(t, confirm, at, "cluster", "status")
	awaitOutput(t, confirm, at, "topic", "describe", "compact")
	run("topic alter compact --set segment.ms=1 --set min.cleanable.dirty.ratio=0")
	if r := troupe(t, "", slices.Concat([]string{"topic", "compact", "compact"}, at)...); !strings.Contains(r.problems, "cleanup.policy") {
		t.Fatalf("compacting before the policy is confirmed: %s%s", r.out, r.problems)
	}
	wantValues("first", "second", "third")
	run(confirm)
	run("topic compact compact")
	wantValues("third")
}
