package appcheck

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/timeline"
)

// promptResponse is less than the request timeout of any client.
const promptResponse = time.Second

// A send is a request to append a batch.
type send struct {
	connection  *observer
	log         *partitionLog
	transaction *transaction // nil outside one
	header      batch.Header
	acks        partitions.Acks
	records     []record // without offsets
	received    instant

	// The response. It may never have reached the client.
	responded instant
	err       error
	base      id.Offset
	duplicate bool
}

// sent records a request to append a batch.
func (l *partitionLog) sent(connection *observer, q *partitions.Produce) *send {
	s := &send{connection: connection, log: l, acks: q.Acks, received: l.checker.now()}
	s.header, _ = batch.ParseHeader(q.Batch) // the session has validated it
	if s.header.Transactional() {
		s.transaction = connection.process.transaction(q.Transaction.ID)
	}
	records, _ := l.checker.decompressor.Decode(nil, q.Batch, maxBatchBytes)
	for i := range records {
		r := newRecord(&records[i])
		if s.records = append(s.records, r); s.transaction == nil {
			l.sends[r.digest] = append(l.sends[r.digest], s)
		}
	}
	l.unresolved = append(l.unresolved, s)
	connection.process.producer.sent(s)
	return s
}

func (s *send) answered(a *partitions.ProduceAnswer) {
	c, p := s.log.checker, s.connection.process
	s.responded, s.err, s.base, s.duplicate = c.now(), a.Err, a.Base, a.Duplicate
	if a.Err == nil && !a.Duplicate && s.transaction != nil {
		s.transaction.wrote(s.log, a.Base)
	}
	p.producer.answered(s)
	switch {
	case a.Err != nil:
		c.record(p, s.log, timeline.Event{
			Kind: timeline.KindError, What: "write fails", Detail: fmt.Sprintf("%v: %v", s, a.Err),
		})
	case s.acks != partitions.AcksNone:
		c.record(p, s.log, timeline.Event{
			Kind: timeline.KindProduce, Offset: int64(a.Base), Count: int64(s.header.Records), Detail: s.String(),
		})
	}
}

// String describes the batch by its first key and its sequence number.
func (s *send) String() string {
	var parts []string
	if len(s.records) > 0 {
		parts = append(parts, s.records[0].describeKey())
	}
	if h := s.header; h.Idempotent() {
		parts = append(parts, fmt.Sprintf("producer %d epoch %d sequence %d", h.Producer, h.Epoch, h.FirstSequence))
	}
	if s.acks == partitions.AcksLeader {
		parts = append(parts, "acks=1")
	}
	if s.duplicate {
		parts = append(parts, "taken for a retry")
	}
	return strings.Join(parts, ", ")
}

func (s *send) acknowledged() bool {
	return s.responded.happened() && s.err == nil && s.acks != partitions.AcksNone
}

// confirmed reports whether it succeeded promptly. The client then retries it only if the connection breaks.
func (s *send) confirmed() bool {
	return s.responded.happened() && s.err == nil && s.responded.at-s.received.at < promptResponse
}

// void reports whether it has appended nothing: it was redirected, or recognized as a retry.
func (s *send) void() bool { return s.duplicate || errors.Is(s.err, exchange.ErrRedirect) }

// recent reports whether replication or a retry may still add its records to the log.
func (s *send) recent() bool {
	return s.log.checker.config.Now()-max(s.received.at, s.responded.at) < lostAfter
}

// missing yields the sends whose records are nowhere in the log, with the index of each such record. It
// omits transactions that are not known to have committed.
func (l *partitionLog) missing() iter.Seq2[*send, int] {
	return func(yield func(*send, int) bool) {
		var unresolved []*send
		for _, s := range l.unresolved {
			complete := true
			for i := range s.records {
				if digest := s.records[i].digest; l.digests[digest] || s.err != nil && l.topicHas(digest) {
					continue
				}
				if complete = false; (s.transaction == nil || s.transaction.committed) && l.refresh() && !yield(s, i) {
					return
				}
			}
			if !complete {
				unresolved = append(unresolved, s)
			}
		}
		l.unresolved = unresolved
	}
}

// topicHas reports whether any partition of the topic has a record. A retry may choose another partition.
func (l *partitionLog) topicHas(digest uint64) bool {
	return slices.ContainsFunc(l.checker.logs, func(other *partitionLog) bool {
		return other.id.Topic == l.id.Topic && other.digests[digest]
	})
}

// pendingWrite describes a write from before the goal whose fate is still open, or returns "".
func (c *Checker) pendingWrite() string {
	for _, l := range c.logs {
		for s := range l.missing() {
			if p := s.connection.process; s.received.before(c.goal) && s.recent() && (s.acknowledged() || p.running()) {
				return fmt.Sprintf("a write of %s is not in %s", p.name, l.name())
			}
		}
	}
	return ""
}

// checkWrites finds records that reached a broker and are not in the log.
func (l *partitionLog) checkWrites(r *report, final bool) {
	for s, i := range l.missing() {
		p, missing, offset := s.connection.process, &s.records[i], s.base+id.Offset(i)
		attempts := l.sends[missing.digest]
		switch {
		case s.recent() && p.running():
		case s.acknowledged() && (offset < l.end || final && !s.recent()):
			a := anomaly{kind: AcknowledgedLost, severity: broken, at: s.responded.at, log: l, offset: offset}
			a.message = func() string {
				return fmt.Sprintf("a record with %s was acknowledged to %s at %v as %s offset %d, but is not in the log: %s",
					missing.describeKey(), p.name, s.responded, l.name(), offset, s.causeOfLoss())
			}
			r.add(a)
		case final && s.acks == partitions.AcksNone:
			r.add(anomaly{kind: WriteFailed, at: s.received.at, message: func() string {
				return fmt.Sprintf("a record with %s is not in %s: %s sent it at %v with acks=0, which reports no failure",
					missing.describeKey(), l.name(), p.name, s.received)
			}})
		case final && s.err != nil && !p.restarts && len(attempts) > 0 && attempts[len(attempts)-1] == s:
			r.add(anomaly{kind: WriteFailed, at: s.responded.at, message: func() string {
				return fmt.Sprintf("a record with %s is not in %s: the last attempt of %s failed at %v (%v): %v",
					missing.describeKey(), l.name(), p.name, s.responded, s, s.err)
			}})
		}
	}
}

func (s *send) causeOfLoss() string {
	if h := s.header; s.duplicate {
		return fmt.Sprintf("the client had used sequence %d of producer %d epoch %d for other records, so the broker "+
			"took the batch for a retry", h.FirstSequence, h.Producer, h.Epoch)
	}
	return "its leader failed before a majority had it; use acks=all"
}
