package engine

import "testing"

func TestRenamingATypeLeavesTheHash(t *testing.T) {
	type opened struct{ at int }
	type begun struct{ at int }
	type closed struct{ at int }
	hash := func(messages ...any) uint64 {
		trace := NewTrace(nil)
		for _, m := range messages {
			trace.mixKind(m)
		}
		return trace.Hash()
	}
	if before, after := hash(opened{1}, closed{2}, opened{3}), hash(begun{1}, closed{2}, begun{3}); before != after {
		t.Errorf("the hash is %x, and %x with another name for a type", before, after)
	}
	if hash(opened{1}, closed{2}, opened{3}) == hash(opened{1}, closed{2}, closed{3}) {
		t.Error("two runs with other messages have one hash")
	}
}
