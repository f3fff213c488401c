package format

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

// A replay of the journal can put the entry at the durable index back into a truncated segment. The next
// segment's name is then the only sign of the entries after it.
func TestHoleBeforeMissingEndIsAmnesia(t *testing.T) {
	var holed []byte
	s := newStory()
	for i := range 6 {
		if frame := AppendEntry(nil, testReplica, s.batch(80), 1); i == 2 {
			holed = append(holed, make([]byte, len(frame))...)
		} else {
			holed = append(holed, frame...)
		}
	}
	known := Known{Durable: s.next - 1, Commit: s.next - 1}
	for next, want := range map[id.Index]partitions.DamageKind{
		s.next: partitions.DamageHole, s.next + 1: partitions.DamageAmnesia,
	} {
		v, err := Survey(testReplica, []SegmentBytes{{First: 2, Bytes: holed}, {First: next}}, known)
		if err != nil || v.Damage == nil || v.Damage.Kind != want {
			t.Errorf("with an empty segment at entry %d: damage %+v, error %v; want %v", next, v.Damage, err, want)
		}
	}
}
