package position

import (
	"reflect"
	"strings"
	"testing"

	"troupe/gateway/protocol"
)

func FuzzParseOffsets(f *testing.F) {
	f.Add("orders:0=40,1=none,7:0=9223372036854775807")
	f.Add("a:0=1,0=2")
	f.Add("others=start,a@t16:0=1,b:0=1,a@t16:1=2")
	f.Fuzz(func(t *testing.T, list string) {
		parsed, err := ParseOffsets(list)
		if err != nil {
			return
		}
		var all []protocol.OffsetCommit
		for topic, offsets := range parsed.Offsets {
			for partition, offset := range offsets {
				all = append(all, protocol.OffsetCommit{Topic: topic, TopicID: parsed.IDs[topic], Partition: partition, Offset: offset})
			}
		}
		if again, err := ParseOffsets(Saved{Offsets: all, WholeGroup: parsed.OthersAtStart}.List()); err != nil || !reflect.DeepEqual(again, parsed) {
			t.Errorf("%v became %v, %v", parsed, again, err)
		}
	})
}

func TestParseOffsetsRejectsInvalidLists(t *testing.T) {
	for _, list := range []string{"", "0=1", "a:0", "a:0=", "a:0=-1", "a:-1=0", "a:0=1,", "a:0=1,0=1", "a:2147483648=0",
		"a@:0=1", "a@16:0=1", "a@t0:0=1", "a@t16:0=1,a@t17:1=1", "a@t16:0=1,a:1=1", "others=start", "a:0=1,others=start"} {
		if got, err := ParseOffsets(list); err == nil {
			t.Errorf("%q is parsed as %v", list, got)
		}
	}
}

func TestUndoCommandsOfALargeGroup(t *testing.T) {
	var old []protocol.OffsetCommit
	for n := range int32(protocol.OffsetsPerList + 1) {
		old = append(old, protocol.OffsetCommit{Topic: "a", TopicID: 16, Partition: n})
	}
	got := Saved{Offsets: old, WholeGroup: true}.Undo("-g", "")
	if len(got) != 2 || !strings.Contains(got[0], " others=start,a@t16:0=0,") || !strings.HasSuffix(got[1], "reset --offsets a@t16:256=0 -- -g") {
		t.Errorf("%q", got)
	}
}
