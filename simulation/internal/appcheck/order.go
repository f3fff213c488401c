package appcheck

import (
	"fmt"
	"slices"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// An order is a test's statement of how the records of a topic are numbered.
type order struct {
	topic  id.Topic
	number func(value []byte) int
	used   bool
}

// RequireOrder makes it a failure if, from now on, a topic gets the records of a key out of the order of their numbers.
func (c *Checker) RequireOrder(topic string, number func(value []byte) int) {
	c.orders = append(c.orders, &order{topic: id.Topic(topic), number: number})
}

// numberOf returns the number that the test gives a record, and reports whether it has one.
func (l *partitionLog) numberOf(r *batch.Record) (int, bool) {
	for _, o := range l.checker.orders {
		if o.topic == l.topic && r.Value != nil {
			o.used = true
			return o.number(r.Value), true
		}
	}
	return 0, false
}

// checkNumbers finds records that first appear after a higher number of their key. Repeats are only duplicates.
func (l *partitionLog) checkNumbers(r *report) {
	type numbered struct {
		key    uint64
		number int
	}
	seen, highest := map[numbered]bool{}, map[uint64]*record{}
	for i := range l.records {
		late := &l.records[i]
		n := numbered{late.keyHash, late.number}
		if !late.numbered || late.hidden || seen[n] {
			continue
		}
		seen[n] = true
		early := highest[late.keyHash]
		if early == nil || early.number < late.number {
			highest[late.keyHash] = late
			continue
		}
		a := anomaly{kind: Reordered, severity: broken, at: late.appended, log: l, offset: late.offset}
		a.message = func() string {
			return fmt.Sprintf("%s has number %d, but offset %d already has number %d",
				l.describe(late.offset), late.number, early.offset, early.number)
		}
		r.add(a)
	}
}

// checkSendOrder finds records of one key and process that are in the log in another order than that in which they
// first reached a broker. Concurrent senders, and an application's own retries, do that too.
func (l *partitionLog) checkSendOrder(r *report) {
	type stream struct {
		process *Process
		key     uint64
	}
	type sentRecord struct {
		*send
		offset id.Offset
	}
	repeaters, seen, newest := l.repeaters(), map[uint64]bool{}, map[stream]sentRecord{}
	for i := range l.records {
		late := &l.records[i]
		// A batch is out of sequence if it has overtaken another on its way to the broker.
		first := slices.IndexFunc(l.sends[late.digest], func(s *send) bool { return !s.invalidProducer() })
		if first < 0 || late.keyless || late.tombstone || late.numbered || seen[late.digest] {
			continue
		}
		seen[late.digest] = true
		s := l.sends[late.digest][first]
		p := s.connection.process
		early, known := newest[stream{p, late.keyHash}]
		if !known || !s.received.before(early.received) {
			newest[stream{p, late.keyHash}] = sentRecord{s, late.offset}
		} else if !repeaters[p.name] && !s.follows(early.send) {
			r.add(anomaly{kind: Reordered, at: s.received.at, log: l, offset: late.offset, message: func() string {
				return fmt.Sprintf("%s was overtaken by offset %d, which has the same key: %s first sent them at %v and %v",
					l.describe(late.offset), early.offset, p.name, s.received, early.received)
			}})
		}
	}
}

// follows reports whether the sequence numbers show that the client meant s to come after another send.
func (s *send) follows(other *send) bool {
	a, b := s.header, other.header
	return a.Idempotent() && a.Producer == b.Producer && a.Epoch == b.Epoch && a.FirstSequence > b.FirstSequence
}
