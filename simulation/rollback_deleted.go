package simulation

import (
	"errors"
	"time"

	"troupe/actors/admin"

	"troupe/actors"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// rollbackKeepDeleted is the period of deleted topics in a rollback. Most snapshots outlive it.
const rollbackKeepDeleted = 3 * time.Second

// rollbackDeletions deletes and undeletes a topic while the snapshots are taken, and checks its
// purge. The catalog may fork, so it looks at every broker's state.
type rollbackDeletions struct {
	phase *rollback
	world *World
	topic id.TopicID // has a record that is on every snapshot; 0 if the run undeletes nothing

	newest    *catalog.State // before the loss
	requested time.Duration  // when the deletion was first requested
	undone    bool           // it was undeleted within its period
	lostAt    time.Duration  // when the disks were rolled back, or 0
	resumedAt time.Duration  // when two brokers first ran after that, or 0; one cannot start a period again
}

// start deletes the topic, and undeletes it unless the rollback comes first.
func (x *rollbackDeletions) start() {
	if x.topic == 0 {
		return
	}
	l := x.phase.load
	repeated := func(err error) error {
		if errors.Is(err, partitions.ErrUnknownTopic) {
			return nil
		}
		return err
	}
	x.requested, x.newest = x.world.scheduler.Now(), x.world.operator.catalog()
	l.call("delete a topic in", catalog.Partition(), func(r *actors.Router, accept func(error) bool) {
		admin.New(r).DeleteTopic(x.topic, func(err error) { accept(repeated(err)) })
	})
	x.world.scheduler.At(l.instance, rollbackKeepDeleted*5/6, func() {
		l.call("undelete a topic in", catalog.Partition(), func(r *actors.Router, accept func(error) bool) {
			admin.New(r).UndeleteTopic(catalog.UndeleteTopic{Topic: x.topic}, func(_ *catalog.Topic, err error) {
				accept(repeated(err))
			})
		})
	})
}

// afterStep requires a reason for a purge. If the rollback has undone an undeletion, the period must
// start again.
func (x *rollbackDeletions) afterStep() {
	running := 0
	for _, b := range x.phase.brokers {
		if !b.instance.Over() {
			running++
		}
		if running == 2 && x.lostAt != 0 && x.resumedAt == 0 {
			x.resumedAt = x.world.scheduler.Now()
		}
		if !b.Up() || x.requested == 0 {
			continue
		}
		s := b.node.Router().Catalog()
		if x.lostAt == 0 && s.Version > x.newest.Version {
			inTime := s.Undeletions > x.newest.Undeletions && x.world.scheduler.Now()-x.requested < rollbackKeepDeleted
			x.newest, x.undone = s, (x.undone || inTime) && s.Topics.At(x.topic) != nil // a late retry may delete it again
		}
		if s.NextTopic > x.topic && s.StoredTopic(x.topic) == nil {
			x.purged(b)
		}
	}
}

func (x *rollbackDeletions) purged(b *Broker) {
	w, since := x.world, x.requested
	if x.undone {
		since = max(since, x.lostAt, x.resumedAt)
	}
	behind, ahead := w.believedError(w.scheduler.Now())
	kept := w.scheduler.Now() - since
	if kept+behind.Abs()+ahead+time.Millisecond < rollbackKeepDeleted && w.undeleter.shortAt < x.requested {
		w.violate(oracle.NewViolation("purged-early", "%s has purged %v %v after its deletion, or after the rollback "+
			"of its undeletion, but should keep it for %v", b.name, x.topic, kept, rollbackKeepDeleted))
	}
}
