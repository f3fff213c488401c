package replica

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// Inherited retention deletes no record from the oldest unfinished one of any queue on. Three races could
// break that:
//
//   - The leader's catalog lacks a new queue. So the owner refreshes it between BeginExpiry and FinishExpiry.
//   - A reset or redrive is proposed, but not applied. So the queues' leader is asked too.
//   - One follows the new log start before that is applied. So queues see that start once it is proposed.

// Hold describes the expired records that a partition keeps for one queue.
type Hold struct {
	Name    string // as in Holder
	Records int64  // offsets, including those of finished records after the first unfinished one
	Bytes   int64  // an estimate of what they take on each replica's disk
}

// Holds returns the queues that keep expired records in a leader, as of the last Retain or Survey. Do not
// modify them.
func (r *Replica) Holds() []Hold { return r.retainer.holds }

// BeginExpiry reports whether inherited retention can delete records. Call it after Retain and Surveyed. The
// owner must then bring Options.Holders up to date with the cluster's catalog, and call FinishExpiry.
func (r *Replica) BeginExpiry(now partitions.Moment) bool {
	k := &r.retainer
	if k.refreshing != 0 || k.expirable(now) <= k.applied.logStart {
		return false
	}
	k.refreshing = k.term
	return true
}

// FinishExpiry proposes a new log start, unless the catalog could not be refreshed.
func (r *Replica) FinishExpiry(refreshed bool, now partitions.Moment) {
	k := &r.retainer
	term := k.refreshing // another leader may have started a queue since
	if k.refreshing = 0; !refreshed || term != k.term {
		return
	}
	k.updateHolds()
	if to := k.expirable(now); to > k.applied.logStart {
		k.queues.expiring = to // first, because the proposal drains Raft, which may end the term
		if k.proposeStartEntry(0, to, k.host.entryTime(now)) != nil {
			k.queues.expiring = 0
		}
	}
}

// expirable returns the offset below which inherited retention may delete records, as of the last updateHolds.
func (k *retainer) expirable(now partitions.Moment) id.Offset {
	to := min(k.unheld, k.appended.old)
	if to <= k.applied.logStart || k.host.serving() != nil || len(k.starts) > 0 || !k.trustsAges(now) || !k.stillExpired(now) {
		return 0
	}
	return to
}

// updateHolds asks the queues which of the expired records they need.
func (k *retainer) updateHolds() {
	var holds []Hold
	below := k.expired.below
	if k.unheld = below; below > k.applied.logStart && k.options.Holders != nil {
		for _, h := range k.options.Holders() {
			if from := k.queues.held(h.Queue, k.expired.cutoff); from < below {
				k.unheld = min(k.unheld, from)
				holds = append(holds, Hold{Name: h.Name, Records: int64(below - from), Bytes: k.localBytes(from, below)})
			}
		}
	}
	if !slices.Equal(holds, k.holds) {
		k.holds = holds
	}
}

// localBytes estimates what some offsets take on the disk, as if all records had the same size.
func (k *retainer) localBytes(from, until id.Offset) int64 {
	local, first := max(k.applied.logStart, k.applied.tier.End), id.Offset(0)
	if base := k.trimmer.base; base != nil {
		first = min(base.NextOffset, local) // deleted records stay in the files until the next trim
	}
	if from = max(from, local); from >= until {
		return 0
	}
	return int64(float64(k.options.Log.Size().Bytes) * float64(until-from) / float64(k.applied.next-first))
}

// held returns the first offset in the log that a queue needs, apart from the scheduled records that
// retention keeps anyway. A queue that has not started may need all.
func (s *Queues) held(q queues.ID, cutoff id.Timestamp) id.Offset {
	from := s.applied.logStart
	states := s.applied.queues.States
	if i := slices.IndexFunc(states, func(state *queues.State) bool { return state.Queue == q }); i >= 0 {
		held := states[i].HeldBefore(cutoff)
		if s.leader != nil {
			held = min(held, s.leader.HeldBefore(q, cutoff))
		}
		from = max(from, held)
	}
	t := &s.applied.transactions
	if config, _ := s.lookup(q); config != nil && config.ReadCommitted && t.used && len(t.open) == 0 && from >= t.readable {
		return s.applied.next // only markers and aborted records are left
	}
	return from
}
