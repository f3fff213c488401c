package main

import (
	"strings"
	"testing"

	"troupe/simulation/tier"
)

// TestGroupLife consumes as a group member, then describes, resets and deletes the group, and
// checks the errors.
func TestGroupLife(t *testing.T) {
	tier.Long(t)
	at := "--broker=" + startBroker(t).Gateway
	must(t, "", "topic", "create", "pets", "--partitions", "2", at)
	must(t, "cat\ndog\nowl\n", "produce", "pets", at)
	for _, c := range []struct {
		name     string
		line     string
		code     int
		out      string // part of what is printed
		problems string // part of what goes to standard error
	}{
		{"nothing there", "group list", exitOK, "no groups", ""},
		{"nothing to describe", "group describe vets", exitFailed, "", "no consumer groups exist yet"},
		{"nothing to delete", "group delete vets", exitFailed, "", "UNKNOWN_GROUP"},
		{"two groups at once", "group describe vets pets", exitUsage, "", "one group"},
		{"a group and a bound", "consume pets --group vets --until end", exitUsage, "",
			"--group cannot be combined with --until"},
		{"two topics without a group", "consume pets dogs", exitUsage, "", "one topic"},
		{"a first record", "consume pets --group vets -n 1", exitOK, "cat\n", ""},
		{"the second", "consume pets --group vets -n 1", exitOK, "dog\n", ""},
		{"a name misspelt", "consume pets dogs --group cats -n 1", exitOK, "\n", "waiting for topic dogs: look up topic dogs: UNKNOWN_TOPIC_OR_PARTITION"},
		{"its group goes", "group delete cats", exitOK, "", ""},
		{"list", "group list", exitOK, "vets   empty  0", ""},
		{"describe", "group describe vets", exitOK, "total lag is 1 record", ""},
		{"for a program", "group describe vets --output json", exitOK, `"lag": 1`, ""},
		{"members", "group members vets", exitOK, "no members", ""},
		{"a reset to nowhere", "group reset vets", exitUsage, "", "specify either --to"},
		{"a reset to two places", "group reset vets --to end --shift 1", exitUsage, "", "specify either --to"},
		{"a reset of a partition of what", "group reset vets --to end --partition 1", exitUsage, "", "--topic"},
		{"a rehearsed reset", "group reset vets --to start --dry-run", exitOK, "would reset group vets in 1 partition", ""},
		{"changes nothing", "group describe vets", exitOK, "total lag is 1 record", ""},
		{"a reset", "group reset vets --to -1h --topic pets", exitOK, "reset group vets in 2 partitions", ""},
		{"goes back", "consume pets --group vets -n 3", exitOK, "cat\ndog\nowl\n", ""},
		{"a shift", "group reset vets --shift -2", exitOK, "3           1", ""},
		{"a reset of what has committed nothing", "group reset cats --to end", exitFailed, "",
			"specify a topic with --topic"},
		{"deletion", "group delete vets", exitOK, "deleted group vets", ""},
		{"a second time", "group delete vets", exitFailed, "", "group \"vets\" does not exist"},
		{"gone", "group list --output json", exitOK, `"groups": []`, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := troupe(t, "", append(strings.Fields(c.line), at)...)
			if got.code != c.code || !strings.Contains(got.out, c.out) || !strings.Contains(got.problems, c.problems) {
				t.Errorf("troupe %s: exit %d\n%s%s\nwant exit %d with %q and %q", c.line, got.code, got.out, got.problems, c.code, c.out, c.problems)
			}
		})
	}
}
