package replica

import (
	"errors"
	"fmt"
	"math"
	"regexp"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// Quarantine replaces the Replica of a damaged log. It takes no part in replication, and serves
// what still verifies up to the known commit index. Every response carries ErrDamaged, so that no
// reader assumes that the log is complete.
type Quarantine struct {
	Reason error
	log    partitions.Log    // nil if nothing can be read
	bounds partitions.Bounds // of what is known to be committed; there may be holes within
	// aborted covers all batches below the stable offset in bounds.
	aborted partitions.AbortedRanges
	tier    tier.State
}

// quarantineScanBytes is how much of the log is read at once to find its bounds.
const quarantineScanBytes = 1 << 20

// NewQuarantine finds the range that a damaged log may serve: up to the last readable entry at or
// below the commit index. The log may be nil.
func NewQuarantine(log partitions.Log, reason error) *Quarantine {
	q := &Quarantine{Reason: reason, log: log}
	if log == nil {
		return q
	}
	found := log.Recovered()
	seen := applied{tier: found.TierState()} // only its offsets and its tier are used
	at, transactions := found.First, newTransactionScan(found.Newest)
	if c := found.Newest; c != nil {
		seen.logStart, seen.next, at = c.LogStart, c.NextOffset, c.Index+1
		seen.compaction = c.Compaction
	}
	for commit := min(found.HardState.Commit, found.Last); at <= commit; {
		entries, err := log.Entries(at, commit+1, quarantineScanBytes)
		if err != nil || len(entries) == 0 {
			at++ // a hole: what follows it is still committed
			continue
		}
		for _, e := range entries {
			transactions.step(e)
			if s, ok, _ := e.Span(); ok {
				seen.next = s.Next
			} else if e.Type == partitions.EntryLogStart {
				_ = seen.moveStart(e) // an invalid one deletes nothing
			} else if e.Type == partitions.EntryTier {
				_ = seen.stepTier(e)
			}
		}
		at = entries[len(entries)-1].Index + 1
	}
	b := partitions.Bounds{
		LogStart: seen.logStart, HighWatermark: seen.next, Term: found.HardState.Term,
		Withheld: transactions.withheld(seen.logStart, seen.next),
	}
	if end := max(partitions.ManifestOf(log).Through, seen.tier.End); end > b.Withheld.StableOffset(b.HighWatermark) {
		b.HighWatermark, b.Withheld = boundsIncluding(b.Withheld, b.HighWatermark, end)
	}
	q.bounds, q.aborted, q.tier = b, transactions.aborted, seen.tier
	return q
}

// TierState returns the newest state of tiered storage that the log is known to have committed.
func (q *Quarantine) TierState() tier.State { return q.tier }

// Amnesic reports whether the replica may have forgotten a vote or an acknowledged entry. It must
// then never rejoin under its ID.
func (q *Quarantine) Amnesic() bool {
	if q.log == nil || errors.Is(q.Reason, partitions.ErrLostEntries) || q.Diverged() {
		return true
	}
	d := q.log.Recovered().Damage
	return d != nil && d.Kind == partitions.DamageAmnesia
}

// Diverged reports whether the log contradicts its leader's. None of it may then be served.
func (q *Quarantine) Diverged() bool { return errors.Is(q.Reason, partitions.ErrDiverged) }

// String returns the reason for an operator. It omits the partition, whose name is shown beside it.
func (q *Quarantine) String() string {
	if q.Diverged() { // without details, so that a broker reports all such replicas in one line
		return "the log has diverged from the leader's, and will be set aside"
	}
	if q.log != nil && q.log.Recovered().Damage != nil {
		return q.log.Recovered().Damage.Reason
	}
	return internalText.ReplaceAllString(q.Reason.Error(), "")
}

// internalText matches the ids and the sentinel that errors of a damaged log have.
var internalText = regexp.MustCompile(`replica \d+( of t\d+/\d+:|,) |: partitions: damaged|partitions: damaged: `)

// Err returns the error that every response carries.
func (q *Quarantine) Err() error {
	return fmt.Errorf("%w: read-only: %w", partitions.ErrDamaged, q.Reason)
}

// Fetch returns the response to a fetch, or a Read that produces it.
func (q *Quarantine) Fetch(f partitions.Fetch) (partitions.FetchAnswer, *Read) {
	a := q.bounds.FetchAnswer(f.Request, q.Err())
	if f.Offset < q.bounds.LogStart || f.Offset > q.bounds.HighWatermark {
		a.Err = fmt.Errorf("%w: %w", a.Err, q.bounds.OutOfRange(f.Offset))
		return a, nil
	}
	a.Verified = true
	until := f.Isolation.End(q.bounds.HighWatermark, q.bounds.Withheld)
	if f.Offset >= until {
		return a, nil
	}
	return a, new(newRead(f, until, &q.aborted, a))
}

// ListOffsets returns the response to a request for an offset, or a Search that produces it.
func (q *Quarantine) ListOffsets(l partitions.ListOffsets) (partitions.OffsetAnswer, *Search) {
	a := q.bounds.OffsetAnswer(l.Request, q.bounds.HighWatermark, q.Err())
	a.Verified = true
	switch {
	case l.At == partitions.OffsetEarliest:
		a.Offset = q.bounds.LogStart
	case l.At == partitions.OffsetLocalStart:
		a.Offset = max(q.bounds.LogStart, q.tier.End)
	case l.At == partitions.OffsetAtTime && q.log != nil:
		a.Offset = l.Isolation.End(q.bounds.HighWatermark, q.bounds.Withheld)
		return a, &Search{Time: l.Time, From: q.bounds.LogStart, Until: a.Offset, Answer: a}
	}
	return a, nil
}

// Status adds what is known of the log to a status.
func (q *Quarantine) Status(s partitions.Status) partitions.Status {
	s.Role, s.Forgotten = partitions.RoleQuarantined, q.Amnesic()
	s.Term, s.LogStart, s.HighWatermark = q.bounds.Term, q.bounds.LogStart, q.bounds.HighWatermark
	s.Withheld, s.Tier = q.bounds.Withheld, tierStatus(q.tier)
	if q.log != nil {
		found := q.log.Recovered()
		s.Last, s.Log = found.Last, q.log.Size()
		if found.Newest != nil {
			s.Gaps = found.Newest.Gaps.From(s.LogStart)
		}
		s.Compaction = compactionStatus(partitions.CompactionPoint{}, partitions.ManifestOf(q.log))
		if n := len(found.Terms); n > 0 {
			s.LastTerm = found.Terms[n-1].Term
		} else if found.Base != nil {
			s.LastTerm = found.Base.Term
		}
	}
	return s
}

// transactionScan finds the stable offset and the aborted ranges of a damaged log. It applies the
// entries after the checkpoint up to the first missing one. That may have begun or ended a transaction,
// so no outcome is known afterwards: the stable offset stops at the first record that depends on one.
type transactionScan struct {
	state   applied
	aborted partitions.AbortedRanges
	broken  bool // an entry is missing or invalid, and state is that before it
	// undecided is the first offset whose outcome is unknown. It is set once the scan is broken.
	undecided id.Offset
}

// newTransactionScan starts at a checkpoint, which may be nil.
func newTransactionScan(c *partitions.Checkpoint) *transactionScan {
	s := &transactionScan{state: newApplied(DefaultLimits.Producers), undecided: math.MaxInt64}
	if c != nil {
		s.state.restore(c)
		s.aborted = c.Aborted.Clipped()
	}
	return s
}

// step takes the next readable entry.
func (s *transactionScan) step(e partitions.Entry) {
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
	if e.Type == partitions.EntryBatch {
		if h, err := batch.ParseHeader(e.Payload); err == nil && h.Transactional() {
			s.undecided = min(s.undecided, h.BaseOffset)
		}
	}
}

// withheld returns the distances below next, for a log that was scanned from start to there.
func (s *transactionScan) withheld(start, next id.Offset) partitions.Withheld {
	if !s.broken {
		return s.state.withheld()
	}
	unstable := next - min(max(s.undecided, start), next)
	return partitions.Withheld{Unstable: unstable, Unreadable: unstable}
}
