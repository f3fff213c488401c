package partitions

import (
	"math"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// transactionScan finds the stable offset and the aborted ranges of a damaged log. It applies the
// entries after the checkpoint up to the first missing one. That may have begun or ended a transaction,
// so no outcome is known afterwards: the stable offset stops at the first record that depends on one.
type transactionScan struct {
	state   applied
	aborted AbortedRanges
	broken  bool // an entry is missing or invalid, and state is that before it
	// undecided is the first offset whose outcome is unknown. It is set once the scan is broken.
	undecided id.Offset
}

// newTransactionScan starts at a checkpoint, which may be nil.
func newTransactionScan(c *Checkpoint) *transactionScan {
	s := &transactionScan{state: newApplied(DefaultLimits.Producers), undecided: math.MaxInt64}
	if c != nil {
		s.state.restore(c)
		s.aborted = c.Aborted.clipped()
	}
	return s
}

// step takes the next readable entry.
func (s *transactionScan) step(e Entry) {
	if !s.broken {
		// An open transaction counts even without records: the missing entry may be its first batch.
		stable, open := s.state.stable(), len(s.state.transactions.open) > 0
		if e.Index == s.state.index+1 && s.state.step(e) == nil {
			s.aborted.Recent = append(s.aborted.Recent, s.state.aborted...)
			return
		}
		s.broken = true
		if open {
			s.undecided = stable
		}
	}
	if e.Type == EntryBatch {
		if h, err := batch.ParseHeader(e.Payload); err == nil && h.Transactional() {
			s.undecided = min(s.undecided, h.BaseOffset)
		}
	}
}

// withheld returns the distances below next, for a log that was scanned from start to there.
func (s *transactionScan) withheld(start, next id.Offset) Withheld {
	if !s.broken {
		return s.state.withheld()
	}
	unstable := next - min(max(s.undecided, start), next)
	return Withheld{Unstable: unstable, Unreadable: unstable}
}
