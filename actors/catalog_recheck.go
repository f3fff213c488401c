package actors

import (
	"strings"
	"time"

	"troupe/partitions/tier"
)

// purgeRecheck lists the prefixes of purged topics again at growing intervals, for about a day, and
// deletes what it finds. An upload that has failed may take effect after its topic's purge has ended,
// and nothing else would ever list that object.
//
// It makes one call at a time, in the catalog actor, and needs no leadership. After an error, the next
// round tries again. It is not persisted, so it ends when the broker stops.
type purgeRecheck struct {
	c        *catalogActor
	bucket   string
	prefixes []string
	interval time.Duration // before the current round
}

func (r *purgeRecheck) schedule(interval time.Duration) {
	if r.interval = interval; interval <= maxSweepInterval {
		r.c.sendAfter(interval, r.c.self, bucketEvent{run: func() { r.list(0) }})
	}
}

// list continues a round with prefix i.
func (r *purgeRecheck) list(i int) {
	s, self := r.c.shared, r.c.self
	if i == len(r.prefixes) {
		r.schedule(4 * r.interval)
		return
	}
	s.tiers.store.List(r.bucket, r.prefixes[i], func(objects []tier.Object, _ error) {
		s.send(self, bucketEvent{run: func() { r.delete(i, objects) }})
	})
}

// delete deletes the objects that a listing of prefix i has found, and continues the round.
func (r *purgeRecheck) delete(i int, objects []tier.Object) {
	s, self := r.c.shared, r.c.self
	// As in a pass, a store that ignores the prefix must not cause the deletion of other topics' records.
	if len(objects) == 0 || !strings.HasPrefix(objects[0].Key, r.prefixes[i]) || !s.mayDeleteFrom(r.bucket) {
		r.list(i + 1)
		return
	}
	s.tiers.store.Delete(r.bucket, objects[0].Key, func(error) {
		s.send(self, bucketEvent{run: func() { r.delete(i, objects[1:]) }})
	})
}
