package main

import (
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/simulation/testenv"
)

// TestGroupLife consumes as a group member, then describes, resets and deletes the group, and
// checks the errors.
func TestGroupLife(t *testing.T) {
	testenv.Long(t)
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
		{"nothing there", "group list", cli.ExitOK, "no groups", ""},
		{"nothing to describe", "group describe vets", cli.ExitFailed, "", "no groups exist yet"},
		{"nothing to delete", "group delete vets", cli.ExitFailed, "", "UNKNOWN_GROUP"},
		{"two groups at once", "group describe vets pets", cli.ExitUsage, "", "one group"},
		{"a group and a bound", "consume pets --group vets --until end", cli.ExitUsage, "",
			"--group cannot be combined with --until"},
		{"two topics without a group", "consume pets dogs", cli.ExitUsage, "", "one topic"},
		{"a first record", "consume pets --group vets -n 1", cli.ExitOK, "cat\n", ""},
		{"the second", "consume pets --group vets -n 1", cli.ExitOK, "dog\n", ""},
		{"a name misspelt", "consume pets dogs --group cats -n 1", cli.ExitOK, "\n", "waiting for topic dogs: look up topic dogs: UNKNOWN_TOPIC_OR_PARTITION"},
		{"its group goes", "group delete cats", cli.ExitOK, "", ""},
		{"list", "group list", cli.ExitOK, "vets   empty  0", ""},
		{"describe", "group describe vets", cli.ExitOK, "total lag is 1 record", ""},
		{"for a program", "group describe vets --output json", cli.ExitOK, `"lag": 1`, ""},
		{"members", "group members vets", cli.ExitOK, "no members", ""},
		{"a reset to nowhere", "group reset vets", cli.ExitUsage, "", "specify either --to"},
		{"a reset to two places", "group reset vets --to end --shift 1", cli.ExitUsage, "", "specify either --to"},
		{"a reset of a partition of what", "group reset vets --to end --partition 1", cli.ExitUsage, "", "--topic"},
		{"a rehearsed reset", "group reset vets --to start --dry-run", cli.ExitOK, "would reset group vets in 2 partitions", ""},
		{"changes nothing", "group describe vets", cli.ExitOK, "total lag is 1 record", ""},
		{"a reset", "group reset vets --to -1h --topic pets", cli.ExitOK, "reset group vets in 2 partitions", ""},
		{"goes back", "consume pets --group vets -n 3", cli.ExitOK, "cat\ndog\nowl\n", ""},
		{"a shift", "group reset vets --shift -2", cli.ExitOK, "3           1", ""},
		{"a reset of what has committed nothing", "group reset cats --to end", cli.ExitFailed, "",
			"specify a topic with --topic"},
		{"deletion", "group delete vets", cli.ExitOK, "deleted group vets", ""},
		{"a second time", "group delete vets", cli.ExitFailed, "", "group \"vets\" does not exist"},
		{"gone", "group list --output json", cli.ExitOK, `"groups": []`, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := troupe(t, "", append(strings.Fields(c.line), at)...)
			if got.code != c.code || !strings.Contains(got.out, c.out) || !strings.Contains(got.problems, c.problems) {
				t.Errorf("troupe %s: exit %d\n%s%s\nwant exit %d with %q and %q", c.line, got.code, got.out, got.problems, c.code, c.out, c.problems)
			}
		})
	}
}
