package queues

import (
	"time"

	"troupe/partitions/id"
)

const (
	// maxDeadLetters bounds the records of one DeadLetters.
	maxDeadLetters = 1000
	// deadLetterRetry is the pause after dead letters could not be written.
	deadLetterRetry = time.Second
)

// deadLetterWriter tracks a queue's DeadLetters through three steps: the records' state is committed,
// the host writes the letters, and the records are finished. A leader change between the last two
// writes the letters again.
type deadLetterWriter struct {
	job   *DeadLetters // nil if there is none
	after uint64       // how many updates must be committed before the host gets job
	sent  bool
	kept  bool // job has kept records, which are from before the queue got its dead-letter topic
	// With done, the letters of the job's records below through are written.
	done    bool
	through id.Offset

	retryAt time.Duration
	problem string
}

func (w *deadLetterWriter) wakeAt(now time.Duration) time.Duration {
	if w.job == nil && w.retryAt > now {
		return w.retryAt
	}
	return Never
}

// forget drops the job, because its records may become dead again and then need new letters.
func (w *deadLetterWriter) forget() { w.job, w.sent, w.done = nil, false, false }

// DeadLettersDone reports that the letters of a job's records below an offset are written. If others
// are not, problem says why.
func (l *Leader) DeadLettersDone(job *DeadLetters, through id.Offset, problem string) {
	i, ok := l.find(job.Queue)
	if !ok || l.queues[i].letters.job != job {
		return
	}
	w := &l.queues[i].letters
	w.done, w.through, w.problem, l.due = true, through, problem, true
}

// writeDeadLetters finishes the records whose letters are written, and starts the next job.
func (q *queue) writeDeadLetters() error {
	w := &q.letters
	if w.done {
		u := q.update()
		for _, d := range w.job.Records {
			written := Span{d.First, min(d.Next, w.through)}
			if w.kept {
				u.Kept = q.appendKeptRemovals(u.Kept, written)
			} else {
				q.finishDead(written, &u)
			}
		}
		u.Totals.DeadLettered = recordsIn(u.Ranges) + recordsIn(u.Kept)
		if err := q.commitRanges(&u, nil); err != nil {
			return err
		}
		if w.problem != "" || u.Totals.DeadLettered == 0 {
			w.retryAt = q.leader.view.Now + deadLetterRetry
		}
		w.forget()
	}
	switch {
	case w.job != nil:
	case q.records[Dead] == 0 && (len(q.Kept) == 0 || q.config.DeadLetterTopic == "" || q.leader.view.Mirror):
		*w = deadLetterWriter{}
	case q.config.DeadLetterTopic == "": // the setting was removed
		u := q.update()
		for _, r := range q.Ranges {
			if r.Phase == Dead && q.config.KeepExhausted {
				q.keep(r, &u)
			} else if r.Phase == Dead {
				u.set(Range{Span: r.Span})
			}
		}
		*w = deadLetterWriter{}
		return q.commitRanges(&u, nil)
	case q.leader.view.Now >= w.retryAt:
		from := q.Ranges
		if w.kept = q.records[Dead] == 0; w.kept {
			from = q.Kept
		}
		w.job, w.after = q.newDeadLetters(from), q.leader.proposed
		q.sendDeadLetters()
	}
	return nil
}

func (q *queue) finishDead(span Span, u *Update) {
	for r := range q.cover(span) {
		if r.Phase == Dead {
			u.set(Range{Span: r.Span})
		}
	}
}

func recordsIn(ranges []Range) (n int64) {
	for i := range ranges {
		n += int64(ranges[i].Len())
	}
	return n
}

func (q *queue) newDeadLetters(from []Range) *DeadLetters {
	v := &q.leader.view
	job := &DeadLetters{
		Queue: q.Queue, Config: q.config, LogStart: v.LogStart, Until: v.HighWatermark, Generation: q.generation,
	}
	remaining := id.Offset(maxDeadLetters)
	for i := 0; i < len(from) && remaining > 0; i++ {
		if r := &from[i]; r.Phase == Dead {
			span := Span{r.First, min(r.Next, r.First+remaining)}
			remaining -= span.Next - span.First
			job.Records = append(job.Records, DeadRecords{Span: span, Count: r.Count, Cause: r.Cause, Reason: r.Reason})
		}
	}
	return job
}

// sendDeadLetters passes the job to the host once its records are dead on a quorum.
func (q *queue) sendDeadLetters() {
	l, w := q.leader, &q.letters
	if w.job != nil && !w.sent && w.after <= l.committed {
		w.sent = true
		l.output.DeadLetters = append(l.output.DeadLetters, w.job)
	}
}
