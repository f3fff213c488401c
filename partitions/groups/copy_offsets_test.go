package groups

import (
	"fmt"
	"strings"
	"testing"

	"troupe/partitions/id"
)

func TestCopiesNeverUndoAGroupsOwnCommit(t *testing.T) {
	// c is a copy, a is one after the cut-over, f a forced one, and o the group's own commit.
	for steps, want := range map[string]id.Offset{
		"c9 c2": 2, "c9 a2": 9, "c2 a2 a9": 9, "c2 o7 c2": 7, "c2 o7 c5": 7, "c2 o7 c9": 9, "c9 o2 c9": 2,
		"c9 o9 c2": 9, "c2 o7 f2": 2, "o2 c9": 9, "o9 c2": 9, "o2 a9": 2, "o9 c9 c2": 2, "c2 o7 c5 o1 c5": 1,
	} {
		f := NewStateMachine()
		for step := range strings.FieldsSeq(steps) {
			o := Commit{Partition: first, Offset: id.Offset(step[1] - '0')}
			var k command = &copyCommits{Group: "g", Force: step[0] == 'f', Offsets: []copiedCommit{{o, step[0] == 'a'}}}
			if step[0] == 'o' {
				k = &commit{Group: "g", Epoch: -1, Offsets: []Commit{o}}
			}
			if err := k.apply(f, 1); err != nil {
				t.Fatal(err)
			} else if err := f.Restore(f.Snapshot()); err != nil {
				t.Fatal(err)
			}
		}
		if got, _ := f.Group("g").Commit(first); got.Offset != want {
			t.Errorf("%s: the offset is %d, want %d", steps, got.Offset, want)
		}
		if f.deleteGroup(f.Group("g")); len(f.copies) > 0 {
			t.Errorf("%s: a deleted group leaves %v", steps, f.copies)
		}
	}
}

func TestSnapshotWithCopiesKeepsItsBytes(t *testing.T) {
	f := everything()
	if err := (&copyCommits{Group: "tool", Offsets: []copiedCommit{{Commit: Commit{Partition: first, Offset: 7}}}}).apply(f, 1); err != nil {
		t.Fatal(err)
	}
	b := f.Snapshot()
	pinned(t, "snapshot-copies.txt", fmt.Sprintf("%x\n", b))
	for n := range b {
		if f.Restore(b[:n]) == nil {
			t.Fatalf("a snapshot that is cut to %d bytes was accepted", n)
		}
	}
}
