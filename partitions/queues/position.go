package queues

import (
	"fmt"

	"troupe/partitions/id"
)

// end returns the offset below which the queue may deliver records.
func (q *queue) end() id.Offset {
	if q.config.ReadCommitted {
		return q.leader.view.Stable
	}
	return q.leader.view.HighWatermark
}

// trim finishes the records that were deleted from the log. Locked ones stay, because their workers
// have them, and dead ones stay until a dead letter reports them.
func (q *queue) trim() error {
	if q.schedule != nil {
		if err := q.schedule.prepare(); err != nil {
			return err
		}
	}
	if err := q.trimKept(); err != nil {
		return err
	}
	logStart := q.leader.view.LogStart
	if q.start() >= logStart {
		return nil
	}
	u := q.update()
	for r := range q.cover(Span{q.start(), min(logStart, q.Next)}) {
		if r.Phase == Available || r.Phase == Delayed {
			u.Totals.Trimmed += int64(r.Len())
			u.set(Range{Span: r.Span})
		}
	}
	if q.Next < logStart {
		u.Totals.Trimmed += q.lostBacklog()
		u.set(Range{Span: Span{q.Next, logStart}})
		u.Next = logStart
	}
	return q.commitRanges(&u, nil)
}

// reset carries out an OpStart or OpReset.
func (q *queue) reset(c *call) error {
	if n := q.records[Locked]; n > 0 {
		return fmt.Errorf("cannot reset the queue while workers hold locks on records (%d): %w", n, ErrInUse)
	}
	v := &q.leader.view
	u := q.update()
	u.Next = c.Offset
	if u.Next == End {
		u.Next = q.end()
	}
	u.Next = max(min(u.Next, v.HighWatermark), v.LogStart)

	target := State{Next: u.Next}
	for _, s := range clip(c.Spans, Span{v.LogStart, u.Next}) {
		target.overwrite([]Range{{Span: s, Phase: Available}})
	}
	if n := target.load(q.config); n > MaxUnfinished {
		return fmt.Errorf("%d unfinished records exceed the limit of %d per partition: %w", n, MaxUnfinished, ErrLimit)
	}
	q.restoreDelays(&target, c.Delays)
	for r := range q.cover(Span{0, u.Next}) {
		if r.Phase == Dead {
			target.overwrite([]Range{r})
		}
	}
	for r := range target.cover(Span{0, u.Next}) {
		u.set(r)
	}
	if err := q.resetKept(c, &u); err != nil {
		return err
	}
	if len(q.Zones)+len(c.Zones) > 0 || q.config.Scheduled {
		u.Zones = &ZoneUpdate{Clear: true, Changes: additions(ClipZones(c.Zones, Span{v.LogStart, u.Next}))}
	}
	q.keys = nil
	if err := q.commit(&u, c); err != nil {
		return err
	}
	q.window, q.schedule = window{}, nil
	q.configure(q.config)
	c.resp.Status = q.status(c.Detail)
	return nil
}

// redrive carries out an OpRedrive.
func (q *queue) redrive(c *call) error {
	u := q.update()
	var redriven []Span
	for _, s := range clip(c.Spans, Span{q.leader.view.LogStart, q.Next}) {
		for r := range q.cover(s) {
			// A dead record's letter may be readable before the record is finished here.
			if r.Phase == Finished || r.Phase == Dead {
				u.Totals.Redriven += int64(r.Len())
				u.set(Range{Span: r.Span, Phase: Available})
				redriven = appendSpan(redriven, r.Span)
			}
		}
	}
	if n := u.Totals.Redriven; n > 0 {
		if q.unfinished()+n > MaxUnfinished {
			return fmt.Errorf(RedriveRefused+" %d records: the queue already has %d unfinished records "+
				"in this partition, and the limit is %d: %w",
				n, q.unfinished(), MaxUnfinished, ErrLimit)
		}
		kept := recordsIn(q.keptAmong(redriven...))
		if kept < n && q.leader.full() { // kept records are part of the state already
			return fmt.Errorf(RedriveRefused+" records: %s: %w", stateLimit, ErrLimit)
		}
		q.keys = nil
		dead := q.records[Dead]
		if err := q.commit(&u, c); err != nil {
			return err
		}
		if q.records[Dead] < dead || kept > 0 {
			q.letters.forget()
			q.generation++
		}
	}
	c.resp.Redriven, c.resp.Status = redriven, q.status(c.Detail)
	return nil
}

// clip returns the parts of spans that lie within bounds.
func clip(spans []Span, bounds Span) (clipped []Span) {
	for _, s := range spans {
		s = (Span{max(s.First, bounds.First), min(s.Next, bounds.Next)})
		if s.First < s.Next {
			clipped = append(clipped, s)
		}
	}
	return clipped
}

// The values of Status.Limit.
var (
	locksLimit      = "share.partition.max.record.locks"
	unfinishedLimit = fmt.Sprintf("max %d unfinished records per partition", MaxUnfinished)
	stateLimit      = fmt.Sprintf("max %d MiB of queue state per partition", MaxStateBytes>>20)
	keptLimit       = stateLimit + "; redrive or discard the dead records that the topic's queues keep"
)

func (q *queue) status(detail bool) *Status {
	v := &q.leader.view
	backlog := q.backlog(q.recordsEnd())
	s := &Status{
		Queue: q.Queue, Started: true, Start: q.start(), Next: q.Next, LogStart: v.LogStart, HighWatermark: v.HighWatermark,
		Waiting: q.records[Available] + backlog, Locked: q.records[Locked], Delayed: q.records[Delayed],
		Dead: q.records[Dead], Totals: q.Totals, Problem: q.letters.problem,
	}
	q.describeKept(s, detail)
	if q.schedule != nil {
		q.schedule.describe(s, detail)
	}
	switch {
	case q.config == nil || s.Waiting == 0:
	case q.freeLocks() <= 0:
		s.Limit = locksLimit
	case s.Waiting == q.records[Available] || q.deliverable() > 0:
	case q.unfinished() >= MaxUnfinished:
		s.Limit = unfinishedLimit
	case q.leader.keptFull():
		s.Limit = keptLimit
	case backlog > 0 && q.leader.full():
		s.Limit = stateLimit
	}
	if detail {
		for _, r := range q.Ranges {
			s.Unfinished = appendSpan(s.Unfinished, r.Span)
		}
		s.Delays = q.delays()
	}
	return s
}
