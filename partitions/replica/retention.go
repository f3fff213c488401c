package replica

import (
	"errors"
	"math"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// retainer raises the log start: for retention (this file), and on request (log_start.go).
type retainer struct {
	*replicaState
	retaining
	host   retainerHost
	reads  *Reads         // read only
	starts []pendingStart // proposed and not applied
	queues *Queues

	refreshing id.Term  // of a BeginExpiry that awaits FinishExpiry, or 0
	dated      id.Index // of the newest EntryDate that was proposed in this term

	// These are only read.
	clock     *entryClock
	compactor *Compactor
	leading   *leading
	node      *raftNode
	trimmer   *trimmer
}

// retainerHost is what a retainer needs its replica to do.
type retainerHost interface {
	serving() error
	segmentsEnd() id.Offset
	appliedInLog() id.Index
	Believe(now partitions.Moment) partitions.Moment
	Misdated(now partitions.Moment) bool
	entryTime(now partitions.Moment) id.Timestamp
	proposeEntry(t partitions.EntryType, at id.Timestamp, payload []byte) (id.Index, error)
	drain()
	wantCheckpointSoon()
}

// retaining determines when the next Survey is needed.
type retaining struct {
	surveying bool          // a Survey is running
	due       id.Timestamp  // when the first record expires; 0 if unknown
	dueAt     id.Offset     // the log start for which due was found
	dueWith   segmentsState // and the state of the segments
	size      int64         // the log's size when a Survey last found nothing to delete by size
	appended  appendMarks

	// The rest is zero unless the limit by age is inherited.

	expired  expired
	searchAt time.Duration // the earliest monotonic time of the next search
	holds    []Hold        // replaced, never modified
	unheld   id.Offset     // the first of the expired records that a queue needs, or expired.below
}

// segmentsState changes with every upload and compaction pass.
type segmentsState struct{ tierEnd, compacted, purged id.Offset }

// reset discards results that were found under other settings.
func (r *retaining) reset() { *r = retaining{surveying: r.surveying} }

// Survey is a search for the first offset to keep. The owner calls Run in the background, and then
// Replica.Surveyed, even if Run fails.
type Survey struct {
	retention   partitions.Retention
	byAge       bool         // records may have expired: search for the first one at or after cutoff
	cutoff      id.Timestamp // older records may be deleted
	from, until id.Offset    // the log start and the stable offset
	segments    segmentsState
	graced      id.Offset // the records from here on are within their grace period
	size        int64     // the log's size if it is to be searched by size, otherwise 0
	term        id.Term
	expiry      *expirySearch // instead of byAge, if the limit is inherited; replaced, never modified

	keep id.Offset    // result: records below it may be deleted
	due  id.Timestamp // result: when the first kept record expires
	// Miss is set if the search needed the manifest of tiered segments, and so has kept them. The
	// owner should download it, and repeat the search.
	Miss *tier.Miss
}

// Retain starts a Survey if records may have expired. It does nothing unless the replica leads.
// Call it about once a second, even if the replica is Idle. It also repairs a wrong entry time.
//
// A record's timestamp is compared with the lower of the wall clock and the trusted time (see
// entryClock). So a clock that jumps ahead deletes nothing until it is trusted, and one that is set
// back deletes nothing early. Only other brokers can reveal a clock that was already wrong when the
// replica opened, so nothing is deleted by age unless agreed says that their clocks match.
func (r *Replica) Retain(now partitions.Moment, agreed bool) {
	r.checkTime(now, agreed)
	r.retainer.retain(now, agreed)
}

func (k *retainer) retain(now partitions.Moment, agreed bool) {
	retention := k.options.Settings.Retention
	if retention == (partitions.Retention{}) || k.host.serving() != nil {
		return
	}
	s := Survey{retention: retention, from: k.applied.logStart, until: k.applied.next, term: k.term}
	if retention.ByAge {
		s.graced = k.appended.advance(now.Elapsed, s.until, retention.Grace())
	}
	s.until = k.applied.stable()
	s.graced = min(s.graced, s.until)
	if retention.Inherited {
		k.dateRecords(now)
		k.updateHolds()
	}
	if k.surveying || len(k.starts) > 0 || s.from == s.until {
		return
	}
	// Records that a trim or compaction has removed may have expired later than those that follow, and an
	// upload limits timestamps that are in the future.
	s.segments = segmentsState{k.applied.tier.End, k.compactor.manifest.Through, k.compactor.manifest.Purged}
	if k.dueAt != s.from || k.dueWith != s.segments {
		k.due = 0
	}
	clock := k.host.Believe(now).Time
	s.byAge, s.cutoff = agreed && s.graced > s.from && clock >= k.due, clock-id.Timestamp(retention.Millis)
	if retention.Inherited {
		s.byAge, s.expiry = false, k.planExpiry(now, s.segments)
	}
	if retention.BySize {
		if size := k.options.Log.Size().Bytes + k.applied.tier.Bytes; size > retention.Bytes && size != k.size {
			s.size = size
		}
	}
	if s.byAge || s.expiry != nil || s.size > 0 {
		k.surveying = true
		k.outbox.Survey = &s
	}
}

// RetentionPause returns how long Retain has nothing to do while the replica does not change. Call it right
// after Retain. It reports false if that is unknown.
func (r *Replica) RetentionPause(now partitions.Moment) (_ time.Duration, known bool) {
	k, settings := &r.retainer, &r.options.Settings
	if r.serving() != nil || k.surveying || k.refreshing != 0 || len(k.starts) > 0 || r.clock.disputed ||
		r.leading.redater.waiting {
		return 0, false
	}
	pause := NoDeadline
	if !settings.Retention.ByAge || r.applied.logStart == r.applied.stable() {
		return pause, true
	}
	if len(k.appended.marks) > 0 {
		pause = k.appended.marks[0].at + settings.Retention.Grace() - now.Elapsed
	}
	if settings.Retention.Inherited {
		pause = min(pause, k.inheritedPause(now))
	} else if k.appended.old > r.applied.logStart {
		pause = min(pause, timeUntil(k.due, r.Believe(now).Time))
	}
	return pause, true
}

// Run searches the log. Errors are the log's, and nothing is deleted after one.
func (s *Survey) Run(log partitions.Log) error {
	for {
		if err := s.Step(log); !errors.Is(err, partitions.ErrIndexing) {
			return err
		}
	}
}

// Step is Run, but returns ErrIndexing after a bounded amount of reading. The next call continues the search.
func (s *Survey) Step(log partitions.Log) error {
	keep, due, size := s.from, id.Timestamp(0), s.size
	s.size = 0 // unless the search succeeds
	if s.expiry != nil && !s.expiry.done {
		if err := s.searchExpired(log); err != nil {
			if errors.Is(err, partitions.ErrIndexing) {
				s.size = size
			}
			return err
		}
	}
	if s.byAge {
		at, stamp, found, err := s.findExpiry(log)
		switch {
		case errors.Is(err, partitions.ErrIndexing):
			s.size = size
			return err
		case err != nil:
			return err
		case found:
			keep, due = at, stamp+min(id.Timestamp(s.retention.Millis), math.MaxInt64/2)+1
		default:
			keep = s.graced
		}
	}
	if size > 0 {
		at, err := s.startKeeping(log)
		if errors.Is(err, partitions.ErrIndexing) {
			s.size = size
		}
		if err != nil {
			return err
		}
		if at > s.until { // the log's size does not change when those entries commit
			size = 0
		}
		keep = max(keep, min(at, s.until))
	}
	s.keep, s.due, s.size = keep, due, size
	return nil
}

// Surveyed takes the result of a Survey, which is empty if Run failed, and proposes a new log start
// if records may be deleted. If the settings have changed meanwhile, it discards the result.
func (r *Replica) Surveyed(s *Survey, now partitions.Moment) { r.retainer.surveyed(s, now) }

func (k *retainer) surveyed(s *Survey, now partitions.Moment) {
	k.surveying = false
	if s.retention != k.options.Settings.Retention || k.host.serving() != nil || s.term != k.term {
		return
	}
	if s.expiry != nil && s.expiry.done {
		k.expired = s.expiry.expired
		k.updateHolds()
	}
	switch {
	case s.keep > k.applied.logStart:
		k.deleteRecords(partitions.DeleteRecords{Before: s.keep}, now)
	case s.Miss == nil:
		if s.byAge {
			k.due, k.dueAt, k.dueWith = s.due, s.from, s.segments
		}
		if s.size > 0 {
			k.size = s.size
		}
	}
}

// marksPerSpan is how many marks appendMarks keeps within one span. A record is reported as old
// enough up to 2/marksPerSpan of the span late.
const marksPerSpan = 64

// appendMarks keeps upper bounds on when recent records were appended. It uses the monotonic clock,
// so it knows nothing about the time before its first mark: a new leader treats all records as
// newly appended.
type appendMarks struct {
	marks []appendMark // both fields ascend
	old   id.Offset    // the records below this were appended more than a span ago
}

// appendMark records that every record below next had been appended by the given time.
type appendMark struct {
	at   time.Duration
	next id.Offset
}

// advance notes the end of the log, and returns the offset below which every record was appended
// at least span ago.
func (m *appendMarks) advance(now time.Duration, next id.Offset, span time.Duration) id.Offset {
	switch n := len(m.marks); {
	case next <= m.old || n > 0 && next <= m.marks[n-1].next:
	case n >= 2 && now-m.marks[n-2].at < span/marksPerSpan:
		m.marks[n-1] = appendMark{at: now, next: next}
	default:
		m.marks = append(m.marks, appendMark{at: now, next: next})
	}
	for len(m.marks) > 0 && now-m.marks[0].at >= span {
		m.old, m.marks = m.marks[0].next, m.marks[1:]
	}
	return m.old
}
