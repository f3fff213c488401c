package partitions

import (
	"errors"
	"math"
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Retention is how much of a partition's records is kept. The zero value keeps everything.
//
// The leader looks for the first offset to keep and proposes it as the log start, as DeleteRecords does: all replicas begin with the same
// record, and their disks are freed in whole segments, later. A member that is still reading what leaves is sent the state behind it, and goes
// on from there. Retention stops at the stable offset, so it deletes no record of an open transaction.
type Retention struct {
	// With ByAge, a record is deleted once its timestamp is more than Millis (retention.ms) in the
	// past and min(RetentionGrace, Millis) has passed since its append. A record that stays keeps
	// all records after it.
	ByAge  bool
	Millis int64
	// With BySize, the oldest segment is deleted while the batches in the others take at least
	// Bytes (retention.bytes). The segment that is written to always stays. Queue entries do not
	// count, or else acknowledging a backlog would delete its unread part.
	BySize bool
	Bytes  int64
}

// RetentionGrace gives consumers time to read records that arrive with expired timestamps, such as
// a backfill. Kafka applies retention at this interval.
const RetentionGrace = 5 * time.Minute

// Grace returns how long after its append a record is safe from deletion by age.
func (k Retention) Grace() time.Duration {
	return time.Duration(min(k.Millis, RetentionGrace.Milliseconds())) * time.Millisecond
}

// RetentionTime returns the time by which a batch expires: its largest timestamp or, as in Kafka,
// the time of its append if its records have no timestamps.
func RetentionTime(h *batch.Header, appended id.Timestamp) id.Timestamp {
	if h.MaxTimestamp < 0 {
		return appended
	}
	return h.MaxTimestamp
}

// retaining is what a replica knows of its next look at what is kept.
type retaining struct {
	looking  bool         // a Survey is on its way
	due      id.Timestamp // the first record grows too old then, and none before; 0: not known
	size     int64        // the log's size when a Survey last found nothing to delete by size
	appended appendMarks
}

// reset forgets what was found under other settings.
func (r *retaining) reset() { *r = retaining{looking: r.looking} }

// Survey is the search for the first offset to keep. It is run beside the replica: Run, and then Replica.Surveyed, whatever Run returned.
type Survey struct {
	kept        Retention
	aged        bool         // something may have grown too old: look for the first record from oldest on
	oldest      id.Timestamp // what is older may leave
	from, until id.Offset    // the log start and the stable offset
	graced      id.Offset    // the records from here on are within their grace period
	size        int64        // the log's size if it is to be searched by size, otherwise 0
	term        id.Term

	keep id.Offset    // found: what lies below may leave
	due  id.Timestamp // found: when the record that was met first grows too old
}

// Retain looks whether records may leave, for a leader; others do nothing. Call it every second or so, whether or not the replica is Idle.
//
// How old a record is tells its own time, against the wall clock and against the time that entries get, whichever is less: a clock that is set
// ahead deletes nothing until it is believed (entryClock), and one that was set back nothing at all. A clock that was wrong when the replica
// opened only other brokers can tell: unless agreed, which says that theirs show the same, nothing leaves by its age.
func (r *Replica) Retain(now Moment, agreed bool) {
	kept := r.options.Settings.Retention
	if kept == (Retention{}) || r.serving() != nil {
		return
	}
	s := Survey{kept: kept, from: r.applied.logStart, until: r.applied.next, term: r.term}
	if kept.ByAge {
		s.graced = r.retaining.appended.advance(now.Elapsed, s.until, kept.Grace())
	}
	s.until = r.applied.stable()
	s.graced = min(s.graced, s.until)
	if r.retaining.looking || len(r.starts) > 0 || s.from == s.until {
		return
	}
	clock := min(now.Time, r.clock.read(now))
	s.aged, s.oldest = agreed && s.graced > s.from && clock >= r.retaining.due, clock-id.Timestamp(kept.Millis)
	if kept.BySize {
		if size := r.options.Log.Size().Bytes; size > kept.Bytes && size != r.retaining.size {
			s.size = size
		}
	}
	if s.aged || s.size > 0 {
		r.retaining.looking = true
		r.outbox.Survey = &s
	}
}

// Run searches the log. Errors are the log's; nothing leaves then.
func (s *Survey) Run(log Log) error {
	for {
		if err := s.Step(log); !errors.Is(err, ErrIndexing) {
			return err
		}
	}
}

// Step is Run, but returns ErrIndexing after a bounded amount of reading. The next call continues the search.
func (s *Survey) Step(log Log) error {
	keep, due, size := s.from, id.Timestamp(0), s.size
	s.size = 0 // unless the search succeeds
	if s.aged {
		at, stamp, found, err := findTimeStep(log, s.oldest, s.from, s.graced)
		switch {
		case errors.Is(err, ErrIndexing):
			s.size = size
			return err
		case err != nil:
			return err
		case found:
			keep, due = at, stamp+min(id.Timestamp(s.kept.Millis), math.MaxInt64/2)+1
		default:
			keep = s.graced
		}
	}
	if size > 0 {
		at, err := log.StartKeeping(s.kept.Bytes)
		if errors.Is(err, ErrIndexing) {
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

// Surveyed takes what a Survey found, nothing where Run failed, and proposes the log start where something may leave. Settings that have changed meanwhile are heeded
// with the next look.
func (r *Replica) Surveyed(s *Survey, now Moment) {
	r.retaining.looking = false
	switch {
	case s.kept != r.options.Settings.Retention || r.serving() != nil || s.term != r.term:
	case s.keep > r.applied.logStart:
		r.DeleteRecords(DeleteRecords{Before: s.keep}, now)
	default:
		if s.aged {
			r.retaining.due = s.due
		}
		if s.size > 0 {
			r.retaining.size = s.size
		}
	}
}
