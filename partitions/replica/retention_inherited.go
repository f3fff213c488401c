package replica

import (
	"errors"
	"math"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// An inherited limit by age deletes in two steps. A Survey finds the records that have expired both by their
// timestamps and by the times of their appends (this file). Those that no queue needs are then deleted
// (retention_holds.go). Each search continues where the last one ended, so held records are not read again.

// maxExpiryPause bounds the time between two searches, and between two checks of the queues that hold records.
const maxExpiryPause = 10 * time.Second

// expiryPause returns the least time between two searches.
func expiryPause(k partitions.Retention) time.Duration {
	return time.Duration(min(k.Millis/marksPerSpan, maxExpiryPause.Milliseconds())) * time.Millisecond
}

// expired is what a search has found. It concerns committed records, and so outlasts the term.
type expired struct {
	below   id.Offset // the records below it are older than cutoff
	passed  id.Index  // the entries up to here were appended before cutoff; 0 if none is known
	cutoff  id.Timestamp
	redated redatePoint
	// due is when the record at below expires at the earliest, or 0. It holds while segments does.
	due      id.Timestamp
	segments segmentsState
}

// expirySearch is the part of a Survey for an inherited limit by age.
type expirySearch struct {
	expired               // the start, and once done is set the result
	until       id.Offset // the stable offset
	first, last id.Index  // the applied entries
	dates       partitions.AppendDates
	// undated is set if the records in segments count by their timestamps alone, for lack of dates.
	undated bool
	done    bool
}

// cutoff returns the time before which records are old enough to expire.
func (k *retainer) cutoff(now partitions.Moment) id.Timestamp {
	return k.host.Believe(now).Time - id.Timestamp(k.options.Settings.Retention.Millis)
}

// stillExpired reports whether the clock has not gone back since the last search.
func (k *retainer) stillExpired(now partitions.Moment) bool {
	return k.expired.cutoff <= k.cutoff(now) && k.expired.redated == redatePointOf(&k.applied.redating)
}

// trustsAges reports whether the clock and the times of entries may be used to delete records.
func (k *retainer) trustsAges(now partitions.Moment) bool {
	return !k.clock.disputed && !k.host.Misdated(now)
}

// planExpiry returns the search that is due, or nil.
func (k *retainer) planExpiry(now partitions.Moment, segments segmentsState) *expirySearch {
	if now.Elapsed < k.searchAt || !k.trustsAges(now) {
		return nil
	}
	from := k.expired
	if !k.stillExpired(now) {
		from = expired{}
	}
	if from.below < k.applied.logStart || from.segments != segments {
		from.below, from.due = max(from.below, k.applied.logStart), 0
	}
	if from.below >= k.applied.stable() || k.host.Believe(now).Time < from.due {
		return nil
	}
	from.cutoff, from.redated, from.segments = k.cutoff(now), redatePointOf(&k.applied.redating), segments
	k.searchAt = now.Elapsed + expiryPause(k.options.Settings.Retention)
	return &expirySearch{
		expired: from, until: k.applied.stable(), first: k.log.first, last: k.host.appliedInLog(),
		dates: k.applied.dates, undated: !k.datesRecords(),
	}
}

// inheritedPause is the part of RetentionPause for an inherited limit by age.
func (k *retainer) inheritedPause(now partitions.Moment) time.Duration {
	pause := NoDeadline
	if k.expired.below > k.applied.logStart { // a change of the catalog can release them
		pause = expiryPause(k.options.Settings.Retention)
	}
	if k.expired.below < k.applied.stable() {
		pause = min(pause, max(k.searchAt-now.Elapsed, timeUntil(k.expired.due, k.host.Believe(now).Time)))
	}
	return pause
}

// searchExpired runs the Survey's expirySearch. Errors are those of Survey.Step.
func (s *Survey) searchExpired(log partitions.Log) error {
	e := *s.expiry
	byStamp := Survey{cutoff: e.cutoff, from: e.below, graced: e.until}
	at, since, found, err := byStamp.findExpiry(log)
	if s.Miss = byStamp.Miss; err != nil || s.Miss != nil {
		return err
	}
	if !found {
		at, since = e.until, 0
	}
	switch young, appended, err := e.findYoung(log, at); {
	case errors.Is(err, partitions.ErrNotReady): // a trim has removed the entries; the next search starts after them
		return nil
	case err != nil:
		return err
	case young < at:
		at, since = young, appended
	}
	e.below, e.due, e.done = at, 0, true
	if since != 0 {
		e.due = after(since, min(s.retention.Millis, math.MaxInt64/2)+1)
	}
	s.expiry = &e
	return nil
}

// findYoung returns the first offset below until that is not known to have been appended before the cutoff,
// or until. That can change once the cutoff passes since, which is 0 if it is unknown.
func (e *expirySearch) findYoung(log partitions.Log, until id.Offset) (at id.Offset, since id.Timestamp, err error) {
	from, later := e.dates.Before(e.cutoff)
	if from = max(from, e.below); from >= until {
		return until, 0, nil
	}
	if e.passed+1 < e.first { // the entries in between were trimmed unexamined
		e.passed = 0
	}
	s := Search{Time: e.cutoff, From: from, Until: until, appended: appendedSearch{
		lo: max(e.first, e.passed+1), hi: e.last + 1, stride: 1, ascending: true, passed: e.passed > 0, redated: e.redated,
	}}
	s.Answer.Offset = until
	for err = partitions.ErrIndexing; errors.Is(err, partitions.ErrIndexing); {
		err = s.narrow(log)
	}
	at, since = s.Answer.Offset, s.appended.next
	switch {
	case s.appended.passed:
		e.passed = s.appended.lo - 1
	case from < max(e.segments.tierEnd, e.segments.compacted) && !e.undated: // its entry is gone
		if at = from; len(later) > 0 && (since == 0 || later[0].Time < since) {
			since = later[0].Time
		}
	}
	return at, since, err
}

// timeUntil returns how long it is from now until a time, and at least 0.
func timeUntil(t, now id.Timestamp) time.Duration {
	const longest = id.Timestamp(NoDeadline / time.Millisecond)
	return time.Duration(min(max(t-now, 0), longest)) * time.Millisecond
}
