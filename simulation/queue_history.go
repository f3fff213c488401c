package simulation

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/simulation/oracle"
)

// queueLog is the history of one queue ID in one partition.
type queueLog struct {
	oracle.QueueHistory
	queue     *simulatedQueue
	id        queues.ID
	topic     *Topic
	partition id.Partition
	terms     map[queues.Lock]id.Term // of the leader that granted each lock
	deleted   bool                    // a deletion was confirmed that was sent after the ID's first use

	// status and err are from the last responses to a describe, after the faults.
	status queues.Status
	err    error
}

// lag returns the last known lag, or a large number if there is none.
func (l *queueLog) lag() int64 {
	if !l.status.Started {
		return 1 << 30
	}
	return unfinished(&l.status)
}

// log returns the history of a queue ID in a partition, and creates it if necessary.
func (x *queueWorkload) log(q *simulatedQueue, queue queues.ID, p id.Partition) *queueLog {
	recreated := false
	for _, l := range x.logs {
		if l.partition == p && l.id == queue {
			return l
		}
		recreated = recreated || l.partition == p && l.queue == q
	}
	if recreated {
		x.world.marks.count(MarkQueueRecreated)
	}
	t := q.topics[slices.IndexFunc(q.topics, func(t *Topic) bool { return t.ID == p.Topic })]
	l := &queueLog{queue: q, id: queue, topic: t, partition: p, terms: map[queues.Lock]id.Term{}}
	l.Name = fmt.Sprintf("queue %s (ID %d) in %v", q.name, queue, p)
	x.logs = append(x.logs, l)
	return l
}

// Queue implements exchange.QueueBroker. It records what the protocols do not show: the offsets of
// resets and redrives, and the term of each lock.
func (r readRecorder) Queue(p id.Partition, req queues.Request, done func(queues.Answer)) (giveUp func()) {
	x := r.broker.world.queues
	config, _ := r.Catalog().QueueConfig(req.Queue)
	i := slices.IndexFunc(x.queues, func(q *simulatedQueue) bool { return config != nil && q.name == config.Name })
	if i < 0 {
		return r.Router.Queue(p, req, done)
	}
	x.queues[i].ids[p.Topic] = req.Queue
	log := x.log(x.queues[i], req.Queue, p)
	rewinds := x.rewinding(log, &req)
	return r.Router.Queue(p, req, func(a queues.Answer) {
		if a.Lock != 0 {
			log.terms[a.Lock] = a.Term
		}
		for i, ack := range req.Acks {
			if granted := log.terms[ack.Lock]; granted != 0 && granted < a.Term && a.Acked &&
				(a.AckErrs == nil || a.AckErrs[i] == nil) && x.world.several() {
				x.world.marks.count(MarkQueueLockInherited)
			}
		}
		x.rewound(log, req.Op, rewinds, &a)
		done(a)
	})
}

// rewinding records a reset or a redrive that is about to be sent.
func (x *queueWorkload) rewinding(log *queueLog, req *queues.Request) (rewinds []*oracle.QueueRewind) {
	switch {
	case req.Op == queues.OpReset && req.Offset == queues.End:
		rewinds = append(rewinds, &oracle.QueueRewind{Next: math.MaxInt64, Skip: math.MaxInt64})
	case req.Op == queues.OpReset:
		rewinds = append(rewinds, &oracle.QueueRewind{First: req.Offset, Next: math.MaxInt64, Skip: req.Offset})
	case req.Op == queues.OpRedrive:
		for _, s := range req.Spans {
			rewinds = append(rewinds, &oracle.QueueRewind{First: s.First, Next: s.Next})
			for offset := s.First; offset < s.Next && !log.queue.keepsExhausted; offset++ {
				if !slices.ContainsFunc(log.Letters, func(l oracle.DeadLetter) bool { return l.Offset == offset }) &&
					!x.excused(log.partition) {
					x.world.violate(oracle.NewViolation("queue-returned",
						"%s: offset %d is being redriven, but has no dead letter", log.Name, offset))
				}
			}
		}
	}
	for _, rewind := range rewinds {
		rewind.Invoked, rewind.Completed = x.world.scheduler.Now(), oracle.Never
	}
	log.Rewinds = append(log.Rewinds, rewinds...)
	return rewinds
}

// rewound records the response to a reset or a redrive.
func (x *queueWorkload) rewound(log *queueLog, op queues.Op, rewinds []*oracle.QueueRewind, a *queues.Answer) {
	if len(rewinds) == 0 {
		return
	}
	w, invoked := x.world, rewinds[0].Invoked
	w.trace.Event("queues", "rewind", "%s: %+v: status %+v, redriven %v, error %v",
		log.Name, *rewinds[0], a.Status, a.Redriven, a.Err)
	if errors.Is(a.Err, partitions.ErrOutcomeUnknown) {
		return
	}
	for _, rewind := range rewinds {
		rewind.Outcome, rewind.Completed = oracle.OutcomeFailed, w.scheduler.Now()
	}
	if op == queues.OpReset && a.Err == nil {
		w.marks.count(MarkQueueReset)
		rewinds[0].Outcome, rewinds[0].First, rewinds[0].Skip = oracle.OutcomeAcknowledged, a.Status.Next, a.Status.Next
	}
	for _, s := range a.Redriven {
		w.marks.count(MarkQueueRedriven)
		log.Rewinds = append(log.Rewinds, &oracle.QueueRewind{
			First: s.First, Next: s.Next, Invoked: invoked, Completed: w.scheduler.Now(), Outcome: oracle.OutcomeAcknowledged,
			Scheduled: a.Status != nil && a.Status.Schedule != nil,
		})
	}
}

// applyLetters records the dead letters in a committed batch, and checks their copies.
func (x *queueWorkload) applyLetters(payload []byte) {
	w := x.world
	records, err := w.compaction.decompressor.Decode(nil, payload, 1<<20)
	panicOnError(err)
	for _, r := range records {
		letter, own, ok := queues.ParseDeadLetter(r.Headers)
		p := id.Partition{Topic: letter.TopicID, Number: letter.Partition}
		i := slices.IndexFunc(x.logs, func(l *queueLog) bool { return l.partition == p && l.queue.name == letter.Queue })
		if !ok || i < 0 || !x.logs[i].queue.requested.DeadLetters {
			w.violate(oracle.NewViolation("queue-dead-letter",
				"the dead letter %+v does not belong to any queue that has dead letters enabled", letter))
			return
		}
		log := x.logs[i]
		w.trace.Event("queues", "dead letter", "%s: %+v", log.Name, letter)
		w.marks.count(MarkQueueDeadLetter)
		copied := oracle.DeadLetter{Offset: letter.Offset, Count: int(letter.Count), Deleted: letter.Copy == queues.CopyDeleted}
		if !copied.Deleted {
			if copied.Value, ok = w.identify(&batch.Record{Key: r.Key, Value: r.Value, Headers: own}); !ok {
				w.violate(oracle.NewViolation("queue-dead-letter", "%s: the dead letter %+v matches no produced record",
					log.Name, letter))
			}
		}
		log.Letters = append(log.Letters, copied)
	}
}

// check checks the histories that were not checked when their queues were drained.
func (x *queueWorkload) check() *oracle.Violation {
	for _, log := range x.logs {
		if log.End == nil {
			if v := x.checkLog(log); v != nil {
				return v
			}
		}
	}
	return nil
}

// checkLog completes a history with the partition's committed records, and checks it.
func (x *queueWorkload) checkLog(log *queueLog) *oracle.Violation {
	w, h := x.world, x.world.compaction.histories[log.partition]
	if h == nil || h.Unknown {
		return nil
	}
	log.Records = x.records(log, h)
	log.Settings, log.Releases, log.Slack = log.queue.settings, log.queue.releases, 2*time.Millisecond
	log.WrongClocks, log.KeepsExhausted = w.believedClocks(), log.queue.keepsExhausted
	return log.Check()
}

// records returns a partition's records as a queue should see them.
func (x *queueWorkload) records(log *queueLog, h *keyedHistory) (all []oracle.QueueRecord) {
	w := x.world
	add := func(offset id.Offset, v oracle.Value, key string, keyless, compacted, hidden bool) {
		late := log.End != nil && offset >= log.status.HighWatermark
		all = append(all, oracle.QueueRecord{
			Offset: offset, Value: v, Key: key, Keyless: keyless,
			Removable: compacted || late || offset < h.start, Hidden: hidden,
		})
	}
	for _, r := range h.Records {
		add(r.Offset, r.Value, r.Key, r.Keyless, r.Removed != oracle.Never, false)
	}
	// Records has no aborted records, and none from the first open transaction on.
	for _, b := range w.transactions.sent {
		if b.partition == log.partition && b.loggedAt >= 0 && len(h.Range(b.loggedAt, b.loggedAt+1)) == 0 {
			for i, v := range b.values {
				removed := b.loggedAt < max(h.point().Through, h.tiered().End)
				add(b.loggedAt+id.Offset(i), v, string(b.keys[i]), b.keys[i] == nil, removed,
					log.queue.requested.readCommitted)
			}
		}
	}
	slices.SortFunc(all, func(a, b oracle.QueueRecord) int { return cmp.Compare(a.Offset, b.Offset) })
	return all
}

// countTotals counts the marks that a drained queue shows.
func (x *queueWorkload) countTotals(log *queueLog) {
	marks, totals := &x.world.marks, &log.status.Totals
	marks[MarkQueueExpired] += int(totals.Expired)
	marks[MarkQueueExhausted] += int(totals.Exhausted)
	marks[MarkQueueTrimmed] += int(totals.Trimmed)
	if !slices.ContainsFunc(log.Settings, func(s *oracle.QueueSettings) bool { return !s.KeyOrder }) {
		marks[MarkQueueKeyOrdered] += len(log.Deliveries)
	}
	for _, r := range log.Records {
		if r.Hidden {
			marks.count(MarkQueueAbortedSkipped)
		}
	}
	if h := x.world.compaction.histories[log.partition]; h != nil && h.compacted > 0 {
		marks.count(MarkQueueCompacted)
	}
}
