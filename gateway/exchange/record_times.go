package exchange

import (
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// TimesError rejects a batch that has records whose timestamps are further from the broker's clock
// than the topic allows. The batch's other records may be sent again without them.
type TimesError struct {
	Records []int32      // their indexes in the batch; at most batch.MaxRecordErrors
	First   id.Timestamp // the timestamp of the first of them
	Count   int32        // number of records in the batch
	Now     id.Timestamp // the broker's time
	// If First is after Now, Latest is the newest time that is accepted, and Earliest is 0. Otherwise
	// Earliest is the oldest, and Latest is 0.
	Earliest, Latest id.Timestamp
	// Keyless lists the records that lack a required key. Their timestamps are not checked.
	Keyless []int32
	// Seconds is set if First is a due time that looks like seconds. Earliest is then the end of that range.
	Seconds bool
}

// Error names the first of the records, and both clocks: either may be the wrong one.
func (e *TimesError) Error() string {
	if e.Seconds {
		return fmt.Sprintf("the due time %d is in 1970, so a scheduled queue would deliver the record at once; timestamps "+
			"are in milliseconds, so multiply seconds by 1000", e.First)
	}
	all := ""
	if n := len(e.Records); n > 1 {
		all = fmt.Sprintf(" (in total, %d timestamps in the batch are out of range)", n)
	}
	direction, setting, limit := "ahead of", "after", e.Latest-e.Now
	if e.First < e.Now {
		direction, setting, limit = "behind", "before", e.Now-e.Earliest
	}
	return fmt.Sprintf("record %d of %d has timestamp %s, which is too far %s the broker's time of %s%s; "+
		"check the producer and broker clocks, or raise the topic's message.timestamp.%s.max.ms (currently %d)",
		e.Records[0], e.Count, date(e.First), direction, date(e.Now), all, setting, limit)
}

// Unwrap returns partitions.ErrInvalidBatch.
func (e *TimesError) Unwrap() error { return partitions.ErrInvalidBatch }

func date(t id.Timestamp) string { return time.UnixMilli(int64(t)).UTC().Format(time.RFC3339) }

// Timestamps in this range are in 1970, but as seconds they would be from 2001 to 2286.
const minSeconds, maxSeconds = 1e9, 1e10

func inSeconds(t id.Timestamp) bool { return t >= minSeconds && t < maxSeconds }

// CheckDueTime returns a *TimesError if a checked batch for a topic with a scheduled queue has a timestamp in seconds.
func (a *Admission) CheckDueTime(b Broker, t *catalog.Topic, checked []byte) error {
	if state := b.Catalog(); len(state.QueuesOf(t.ID)) == 0 || state.DueTimesOf(t) != catalog.DueTimesHonored {
		return nil
	}
	rejection, err := a.findTimes(checked, inSeconds)
	if rejection == nil {
		return err
	}
	rejection.Earliest, rejection.Seconds = maxSeconds, true
	return rejection
}

// noTimestamp is the timestamp of a record that has none. No bound applies to it.
const noTimestamp id.Timestamp = -1

func (a *Admission) tooLate(t id.Timestamp) bool {
	return a.topic.BoundAhead && int64(t-a.Now) > a.topic.MostAhead
}

func (a *Admission) tooEarly(t id.Timestamp) bool {
	return a.topic.BoundBehind && t != noTimestamp && int64(a.Now-t) > a.topic.MostBehind
}

// CheckTimes returns a *TimesError for a well-formed batch with timestamps outside the topic's
// bounds. newest is the largest of them: without a lower bound, only a rejected batch is decoded.
func (a *Admission) CheckTimes(b []byte, newest id.Timestamp) error {
	if !a.tooLate(newest) && !a.topic.BoundBehind {
		return nil
	}
	rejection, err := a.findTimes(b, func(t id.Timestamp) bool { return a.tooLate(t) || a.tooEarly(t) })
	if rejection == nil {
		return err
	}
	if rejection.First > a.Now {
		rejection.Latest = a.Now + id.Timestamp(a.topic.MostAhead)
	} else {
		rejection.Earliest = a.Now - id.Timestamp(a.topic.MostBehind)
	}
	return rejection
}

// findTimes returns an error, without bounds, for the records of a batch whose timestamps are invalid, or nil.
func (a *Admission) findTimes(b []byte, invalid func(id.Timestamp) bool) (_ *TimesError, err error) {
	rejection := &TimesError{Now: a.Now}
	a.shared.Inflate.With(func(one *batch.Decompressor) {
		err = one.Walk(b, a.Limits.Decompressed, a.Limits.RecordHeaders, func(r *batch.Record) bool {
			keyless := a.Limits.RequireKey && r.Key == nil
			if invalid(r.Timestamp) && !keyless && len(rejection.Records) < batch.MaxRecordErrors {
				if rejection.Records == nil {
					rejection.First = r.Timestamp
				}
				rejection.Records = append(rejection.Records, rejection.Count)
			}
			rejection.Count++
			return true
		})
	})
	if err != nil || rejection.Records == nil {
		return nil, err
	}
	return rejection, nil
}
