package loss

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

func TestCopyKeepsPartitionsWhereTheyHold(t *testing.T) {
	for c, want := range map[Copy]bool{
		{To: "orders"}:                                 false,
		{To: "orders", SameCount: true}:                true,
		{To: "orders", SameCount: true, Indexed: true}: false,
		{To: "users-changelog"}:                        false,
	} {
		if command := c.Choices()[0].Commands[0]; strings.HasSuffix(command, " --keep-partition") != want {
			t.Errorf("%+v: got %s", c, command)
		}
	}
}

func TestCopyRepeatsNothingForStreams(t *testing.T) {
	const (
		all  = "troupe consume new --until end --format json | troupe produce old --format json"
		rest = "(troupe consume new -p 0 --from 7 --until end --format json && " +
			"troupe consume new -p 1 --from start --until end --format json) | troupe produce old --format json"
	)
	for use, want := range map[string][]string{
		protocol.StreamsInput:       {all, rest},
		protocol.StreamsRepartition: {rest},
		protocol.StreamsChangelog:   {all + " --keep-partition", ""},
	} {
		app := protocol.StreamsApplication{Group: "app", Use: use, Processed: []id.Offset{7, 0}}
		advice := &protocol.UndeleteAdvice{Streams: []protocol.StreamsApplication{app}}
		var got []string
		for _, choice := range (Copy{From: "new", To: "old", Advice: advice}).Choices() {
			got = append(got, strings.Join(choice.Commands, "; "))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", use, diff)
		}
	}
}

func TestCopyTrustsNoCommitAfterSeveralDeletions(t *testing.T) {
	app := protocol.StreamsApplication{Group: "app", Use: protocol.StreamsRepartition, Processed: []id.Offset{7}}
	advice := &protocol.UndeleteAdvice{Streams: []protocol.StreamsApplication{app}, Newer: []string{"t17"}}
	if got := (Copy{Advice: advice}).Choices()[0].Commands[0]; strings.Contains(got, "--from") {
		t.Errorf("got %s", got)
	}
}
