package queues

import (
	"testing"

	"troupe/partitions/id"
)

func TestRemovedRecordHoldsBackOnlyItsKey(t *testing.T) {
	removals := map[string]func(*rig){
		"compaction": func(r *rig) { r.compact(func(o id.Offset) bool { return o == 1 || o == 2 }) },
		"retention":  func(r *rig) { r.view.LogStart = 3 },
	}
	for removal, remove := range removals {
		for event, forgetKeys := range map[string]func(*rig){
			"election": (*rig).elect,
			"redrive": func(r *rig) {
				r.leader.DropCache()
				r.do(Request{Op: OpRedrive, Spans: []Span{{3, 4}}})
				r.mustAck(r.take(1, "3").Lock, 3, 3, AckAccept)
			},
		} {
			t.Run(removal+" and "+event, func(t *testing.T) {
				r := newRig(t, func(c *Config) { c.KeyOrder, c.StoreKeys = true, true })
				r.produce("x", "a", "", "y")
				lock := r.take(9, "0-3").Lock
				r.mustAck(lock, 0, 0, AckAccept)
				r.mustAck(lock, 3, 3, AckAccept)
				r.mustAck(lock, 1, 2, AckRenew)
				remove(r)
				forgetKeys(r)
				r.produce("a", "b", "")
				r.take(9, "5-6")
				r.mustAck(lock, 1, 1, AckRelease)
				r.take(9, "4")
			})
		}
	}
}

func TestKeysAreStoredOnlyWhereTheyAreNeededAndAllowed(t *testing.T) {
	for _, keyOrder := range []bool{false, true} {
		r := newRig(t, func(c *Config) { c.KeyOrder, c.StoreKeys = keyOrder, !keyOrder })
		r.produce("a", "b")
		r.take(9, "0-1")
		if ranges := r.table.States[0].Ranges; len(ranges) != 1 || ranges[0].Key != 0 {
			t.Errorf("key order %t: got %+v", keyOrder, ranges)
		}
	}
}
