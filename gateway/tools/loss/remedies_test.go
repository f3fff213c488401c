package loss

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"troupe/gateway/protocol"
)

func TestRemediesCanBePasted(t *testing.T) {
	offsets := []protocol.OffsetCommit{{Topic: "new", Partition: 1, Offset: 7}}
	done := &protocol.UndeleteTopicResponse{Topic: "new", Advice: &protocol.UndeleteAdvice{
		Rewind:       []protocol.GroupReset{{Group: "-g", Offsets: offsets}, {Group: "hidden"}},
		Uncommitted:  []protocol.GroupReset{{Group: "it's $x", Offsets: offsets}},
		FormerGroups: []string{"a'\n\x1b"},
	}}
	var got []string
	for _, r := range Remedies(done, "old", " --broker b") {
		got = append(got, r.Commands...)
	}
	if want := []string{
		`troupe group reset --offsets new:1=7 --broker b -- -g`,
		`troupe group reset hidden --topic new --to start --broker b`,
		`troupe group reset 'it'\''s $x' --offsets new:1=7 --broker b`,
		`troupe group reset $'a\x27\n\x1b' --topic old --to start --broker b`,
	}; !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

func TestRemediesCoverStoredPositions(t *testing.T) {
	for reader, want := range map[string]string{
		`client "app-1-global-consumer" at host`: "delete the state.dir",
		`client "source-0" at host`:              "a checkpoint from before the deletion",
	} {
		done := &protocol.UndeleteTopicResponse{Advice: &protocol.UndeleteAdvice{Disconnected: reader}}
		if got := fmt.Sprint(Remedies(done, "", "")); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %q", reader, got, want)
		}
	}
}

func TestRemediesRewindStreamsIfItsNewerChangelogIsGone(t *testing.T) {
	app := protocol.StreamsApplication{Group: "app", Use: protocol.StreamsChangelog}
	done := &protocol.UndeleteTopicResponse{Advice: &protocol.UndeleteAdvice{Streams: []protocol.StreamsApplication{app}}}
	if got := fmt.Sprint(Remedies(done, "", "")); !strings.Contains(got, "rewind the application") {
		t.Errorf("got %s", got)
	}
}
