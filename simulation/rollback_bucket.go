package simulation

import (
	"errors"

	"troupe/actors"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

var errRepairRuns = errors.New("the repair has not ended")

// tieredSettings returns the settings of a topic of the rollback phase.
func (x *rollback) tieredSettings() map[string]string {
	if !x.tiered {
		return nil
	}
	return map[string]string{catalog.RemoteStorageEnable: "true", localMillis: "200", "segment.ms": "300"}
}

// takeOver does what `troupe tier takeover --keep local` does, because clients have written since
// the loss. It reports whether that has left no problem.
func (x *rollback) takeOver() bool {
	if !x.tiered {
		return true
	}
	l := x.load
	l.call("take over the bucket in", catalog.Partition(), func(r *actors.Router, accept func(error) bool) {
		r.ChangeBucket(partitions.BucketChange{Takeover: true}, func(err error) { accept(err) })
	})
	if !x.reach("takeover", x.converged) {
		return false
	}
	for _, t := range l.topics {
		if x.world.operator.catalog().Topics.At(t.partition.Topic) == nil {
			continue
		}
		request := partitions.TierRepair{ID: 1, Action: partitions.TierKeepLocal}
		l.call("adopt the uploads of", t.partition, func(r *actors.Router, accept func(error) bool) {
			r.RepairTier(t.partition, request, func(a partitions.TierRepairAnswer) {
				switch {
				case a.Err != nil:
				case !a.Done:
					a.Err = errRepairRuns
				case a.Problem != "":
					a.Err = errors.New(a.Problem)
					request.ID++
				}
				accept(a.Err)
			})
		})
	}
	return x.reach("adoption", x.converged)
}
