package oracle

import (
	"math"
	"testing"
	"time"

	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// script builds the history of a queue with locks of 1 s, a back-off of 100 ms and a limit of 3. Its
// two records have the same key. Times are in milliseconds, and every request takes 10.
type script struct {
	QueueHistory
	locks queues.Lock
}

func ms(n int) time.Duration { return time.Duration(n) * time.Millisecond }

func newScript() *script {
	return &script{QueueHistory: QueueHistory{
		Records: []QueueRecord{{Offset: 0, Value: 1, Key: "k"}, {Offset: 1, Value: 2, Key: "k"}},
		Settings: []*QueueSettings{{
			Until: Never, LockDuration: ms(1000), DeliveryLimit: 3, Backoff: ms(100), MaxBackoff: ms(150),
		}},
	}}
}

// member delivers a record to a member of a share group.
func (s *script) member(worker string, offset id.Offset, count, at int) *Delivery {
	d := &Delivery{
		Worker: worker, Offset: offset, Value: Value(offset + 1), Count: count, LockDuration: ms(1000),
		Invoked: ms(at), Completed: ms(at + 10),
	}
	s.Deliveries = append(s.Deliveries, d)
	return d
}

// deliver delivers a record to a native worker.
func (s *script) deliver(offset id.Offset, count, at int) *Delivery {
	d := s.member("native", offset, count, at)
	s.locks++
	d.Lock = s.locks
	return d
}

func (s *script) ack(d *Delivery, t queues.AckType, at int) *QueueAck {
	a := &QueueAck{
		Worker: d.Worker, Offset: d.Offset, Lock: d.Lock, Type: t, Invoked: ms(at), Completed: ms(at + 10),
		Outcome: OutcomeAcknowledged,
	}
	s.Acks = append(s.Acks, a)
	return a
}

func (s *script) rewind(first, skip id.Offset, at int) *QueueRewind {
	w := &QueueRewind{
		First: first, Next: math.MaxInt64, Skip: skip, Invoked: ms(at), Completed: ms(at + 10), Outcome: OutcomeAcknowledged,
	}
	s.Rewinds = append(s.Rewinds, w)
	return w
}

// end accepts the second record, and ends the history with the given totals.
func (s *script) end(totals queues.Totals) {
	s.ack(s.deliver(1, 1, 9000), accept, 9100)
	totals.Delivered += int64(len(s.Deliveries))
	s.End = &QueueEnd{Totals: &totals}
}

const (
	accept  = queues.AckAccept
	release = queues.AckRelease
	reject  = queues.AckReject
)

// queueCases are histories that violate an invariant. Each excuse changes one into a valid history.
var queueCases = []struct {
	name, want string
	build      func(*script) (excuses []func())
}{
	{"a lock is granted twice", "queue-two-holders", func(s *script) []func() {
		s.deliver(0, 1, 0)
		s.deliver(0, 1, 100)
		return []func(){func() { s.ack(s.Deliveries[0], queues.AckReturn, 50).Outcome = OutcomeUnknown }}
	}},
	{"concurrent members hold a record", "queue-two-holders", func(s *script) []func() {
		s.member("a", 0, 1, 0)
		s.member("b", 0, 1, 5)
		return nil
	}},
	{"a lock number repeats", "queue-two-holders", func(s *script) []func() {
		s.deliver(0, 1, 0)
		s.deliver(0, 2, 5000).Lock = 1
		return nil
	}},
	{"an old lock still works", "queue-two-holders", func(s *script) []func() {
		a := s.ack(s.deliver(0, 1, 0), accept, 3000)
		s.deliver(0, 2, 2000)
		return []func(){func() { a.Outcome = OutcomeUnknown }, func() { a.Outcome = OutcomeFailed }}
	}},
	{"an accepted record returns", "queue-returned", func(s *script) []func() {
		a := s.ack(s.deliver(0, 1, 0), accept, 100)
		s.deliver(0, 2, 2000)
		return []func(){
			func() { a.Outcome = OutcomeUnknown },
			func() { s.rewind(0, 0, 500) },
			func() { s.rewind(0, 0, 0).Outcome = OutcomeUnknown },
		}
	}},
	{"a record returns after a member's late reject", "queue-returned", func(s *script) []func() {
		a := s.ack(s.member("a", 0, 1, 0), reject, 3000)
		s.member("b", 0, 2, 4000)
		// The record may have been delivered and finished first, so that it was below the start.
		return []func(){func() { a.Invoked, a.Completed = ms(5000), ms(5010) }}
	}},
	{"a refused reset excuses nothing", "queue-returned", func(s *script) []func() {
		s.ack(s.deliver(0, 1, 0), accept, 100)
		s.rewind(0, 0, 500).Outcome = OutcomeFailed
		s.rewind(1, 1, 600)
		s.deliver(0, 1, 2000)
		return nil
	}},
	{"a count repeats", "queue-count", func(s *script) []func() {
		a := s.ack(s.deliver(0, 2, 0), release, 100)
		s.deliver(0, 2, 2000)
		return []func(){func() { a.Type = queues.AckReturn }, func() { s.rewind(0, 0, 500) }}
	}},
	{"a reset and a redrive deliver a held record twice", "queue-count", func(s *script) []func() {
		s.rewind(0, 0, 0)
		redrive := s.rewind(0, 0, 500)
		redrive.Next = 1
		s.ack(s.deliver(0, 1, 1000), release, 1100)
		s.deliver(0, 1, 3000)
		return []func(){func() { redrive.Scheduled = true }}
	}},
	{"a count exceeds the limit", "queue-count", func(s *script) []func() {
		s.deliver(0, 4, 0)
		return []func(){func() { s.Settings = append(s.Settings, &QueueSettings{Until: Never, DeliveryLimit: 4}) }}
	}},
	{"a record is skipped", "queue-unfinished", func(s *script) []func() {
		s.end(queues.Totals{Exhausted: 1, Delivered: 2})
		return []func(){
			func() { s.End.Totals.Delivered++ },
			func() { s.Records[0].Removable = true },
			func() { s.Records[0].Hidden = true },
			func() { s.Start = 1 },
			func() { s.rewind(1, 1, 0) },
		}
	}},
	{"a reset does not deliver a record again", "queue-unfinished", func(s *script) []func() {
		s.ack(s.deliver(0, 1, 0), accept, 100)
		w := s.rewind(0, 0, 500)
		s.end(queues.Totals{})
		return []func(){func() { w.Outcome = OutcomeUnknown }}
	}},
	{"lag remains", "queue-unfinished", func(s *script) []func() {
		s.ack(s.deliver(0, 1, 0), accept, 100)
		s.end(queues.Totals{})
		s.End.Lag = 1
		return []func(){func() { s.End.Lag = 0 }}
	}},
	{"a rejected record has no dead letter", "queue-dead-letter", func(s *script) []func() {
		s.Settings[0].DeadLetters = true
		s.ack(s.deliver(0, 1, 0), reject, 100)
		s.end(queues.Totals{})
		return []func(){
			func() { s.Letters = []DeadLetter{{Count: 1, Value: 1}, {Count: 1}} },
			func() { s.Settings[0].DeadLetters = false },
		}
	}},
	{"an exhausted record has no dead letter", "queue-dead-letter", func(s *script) []func() {
		s.Settings[0].DeadLetters = true
		s.end(queues.Totals{Exhausted: 1, Delivered: 3})
		return []func(){func() { s.Letters = []DeadLetter{{Count: 3}} }}
	}},
	{"an accepted record has a dead letter", "queue-dead-letter", func(s *script) []func() {
		a := s.ack(s.deliver(0, 3, 0), accept, 100)
		s.Letters = []DeadLetter{{Count: 3}}
		return []func(){func() { a.Outcome = OutcomeUnknown }, func() { s.rewind(0, 0, 500) }}
	}},
	{"an exhausted record is not kept", "queue-dropped", func(s *script) []func() {
		s.KeepsExhausted = true
		s.end(queues.Totals{Exhausted: 1, Delivered: 3})
		return []func(){
			func() { s.End.Kept = []queues.Span{{Next: 1}} },
			func() { s.ack(s.deliver(0, 1, 0), reject, 100).Outcome = OutcomeUnknown },
			func() { s.Records[0].Removable = true },
			func() { s.KeepsExhausted = false },
		}
	}},
	{"an accepted record is kept", "queue-dropped", func(s *script) []func() {
		s.KeepsExhausted = true
		a := s.ack(s.deliver(0, 3, 0), accept, 100)
		s.end(queues.Totals{Exhausted: 1, Delivered: 3})
		s.End.Kept = []queues.Span{{Next: 1}}
		return []func(){func() { a.Outcome = OutcomeUnknown }, func() { s.rewind(0, 0, 500) }}
	}},
	{"a dead letter comes before the limit", "queue-dead-letter", func(s *script) []func() {
		a := s.ack(s.deliver(0, 2, 0), release, 100)
		s.Letters = []DeadLetter{{Count: 2}}
		return []func(){func() { a.Type, a.Outcome = reject, OutcomeUnknown }}
	}},
	{"a dead letter lacks its record", "queue-dead-letter", func(s *script) []func() {
		s.Letters = []DeadLetter{{Count: 3, Deleted: true}}
		return []func(){func() { s.Records[0].Removable = true }}
	}},
	{"a lock expires early", "queue-early", func(s *script) []func() {
		s.member("a", 0, 1, 0)
		s.member("b", 0, 2, 900)
		return []func(){
			func() { s.WrongClocksSince = ms(500) },
			func() { s.Releases = []*QueueRelease{{Worker: "a", Since: ms(800), Until: Never}} },
			// An acknowledgement from before the delivery arrives late.
			func() { s.ack(s.Deliveries[0], release, -100).Outcome = OutcomeUnknown },
		}
	}},
	{"wrong clocks excuse nothing within a term", "queue-early", func(s *script) []func() {
		s.WrongClocksSince = 1
		s.deliver(0, 1, 0).Term = 7
		s.deliver(0, 2, 900).Term = 7
		return []func(){func() { s.Deliveries[1].Term = 8 }}
	}},
	{"a renewal is ignored", "queue-early", func(s *script) []func() {
		a := s.ack(s.deliver(0, 1, 0), queues.AckRenew, 800)
		s.deliver(0, 2, 1500)
		return []func(){func() { a.Outcome = OutcomeUnknown }}
	}},
	{"a lock is lost early", "queue-early", func(s *script) []func() {
		a := s.ack(s.deliver(0, 1, 0), accept, 500)
		a.Outcome, a.LockLost = OutcomeFailed, true
		return []func(){func() { a.Completed = ms(1001) }}
	}},
	{"the back-off does not double", "queue-early", func(s *script) []func() {
		s.ack(s.deliver(0, 2, 0), release, 100)
		d := s.deliver(0, 3, 220)
		return []func(){func() { d.Completed = ms(250) }}
	}},
	{"a requested delay ends early", "queue-early", func(s *script) []func() {
		a := s.ack(s.deliver(0, 1, 0), release, 100)
		a.Delay = ms(5000)
		s.deliver(0, 2, 2000)
		return []func(){func() { a.Outcome = OutcomeUnknown }}
	}},
	{"a record overtakes a locked one", "queue-key-order", func(s *script) []func() {
		s.Settings[0].KeyOrder = true
		s.deliver(0, 1, 0)
		s.deliver(1, 1, 500)
		return []func(){
			func() { s.ack(s.Deliveries[0], accept, 100).Outcome = OutcomeUnknown },
			func() { s.Records[1].Key = "other" },
			func() { s.Records[0].Keyless = true },
			func() { s.Settings[0].KeyOrder = false },
		}
	}},
	{"a record overtakes a waiting one", "queue-key-order", func(s *script) []func() {
		s.Settings[0].KeyOrder = true
		s.ack(s.deliver(1, 1, 0), accept, 100)
		s.deliver(0, 1, 500)
		return []func(){func() { s.rewind(0, 0, 300) }}
	}},
	{"totals are inherited", "queue-inherited", func(s *script) []func() {
		s.end(queues.Totals{Accepted: 2})
		return []func(){func() { s.ack(s.deliver(0, 1, 0), accept, 100).Outcome = OutcomeUnknown }}
	}},
	{"an aborted record is delivered", "queue-invented", func(s *script) []func() {
		s.deliver(0, 1, 0)
		s.Records[0].Hidden = true
		return []func(){func() { s.Records[0].Hidden = false }}
	}},
}

func TestQueueViolationsAndTheirExcuses(t *testing.T) {
	for _, c := range queueCases {
		t.Run(c.name, func(t *testing.T) {
			s := newScript()
			excuses := len(c.build(s))
			if v := s.Check(); v == nil || v.Invariant != c.want {
				t.Errorf("got %v, want %s", v, c.want)
			}
			for i := range excuses {
				s := newScript()
				c.build(s)[i]()
				if v := s.Check(); v != nil {
					t.Errorf("with excuse %d: %v", i, v)
				}
			}
		})
	}
}
