package real

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// chronicle records the history during a run, and measures how long partitions are without a
// leader.
type chronicle struct {
	began time.Time
	topic id.TopicID

	mu           sync.Mutex
	history      oracle.History
	value        oracle.Value
	acknowledged int
	records      int // read
	damaged      int // the number of DAMAGED errors that clients received
	outage       *outage
	failovers    map[string][]time.Duration // by the name of the fault
	broken       *oracle.Violation          // the first violation detected during the run
	violated     func()                     // called on the first violation
}

// outage tracks a fault of a leader until all its partitions acknowledge writes again.
type outage struct {
	how     string
	at      time.Duration
	waiting map[int32]bool
}

func newChronicle(violated func()) *chronicle {
	return &chronicle{began: time.Now(), failovers: map[string][]time.Duration{}, violated: violated}
}

// forTopic returns a chronicle for another topic, which shares c's clock and reports violations to it.
func (c *chronicle) forTopic(name string, topic id.TopicID) (other *chronicle) {
	other = newChronicle(func() { c.violate(other.broken.Invariant, name+" topic: "+other.broken.Evidence) })
	other.topic, other.began = topic, c.began
	return other
}

// now returns the monotonic time since the history started.
func (c *chronicle) now() time.Duration { return time.Since(c.began) }

// violate records a violation. Only the first counts.
func (c *chronicle) violate(invariant, evidence string) {
	c.mu.Lock()
	first := c.broken == nil
	if first {
		c.broken = &oracle.Violation{Invariant: invariant, Evidence: evidence}
	}
	c.mu.Unlock()
	if first {
		c.violated()
	}
}

// send records the start of one record's send.
func (c *chronicle) send(client int, partition, sequence int32) *oracle.Send {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.value++
	s := &oracle.Send{
		Client: client, Partition: id.Partition{Topic: c.topic, Number: partition}, Values: []oracle.Value{c.value},
		Producer: id.Producer(client), Sequence: sequence, Expected: protocol.NoOffset, Invoked: c.now(), Base: protocol.NoOffset, Tries: 1,
	}
	c.history.Sends = append(c.history.Sends, s)
	return s
}

// settle records the outcome that the client library reports for a record.
func (c *chronicle) settle(s *oracle.Send, base id.Offset, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s.Completed, s.Outcome = c.now(), outcomeOf(err)
	if s.Outcome != oracle.OutcomeAcknowledged {
		return
	}
	c.acknowledged++
	if err == nil {
		s.Base = base
	}
	if f := c.outage; f != nil && s.Invoked > f.at && f.waiting[s.Partition.Number] {
		delete(f.waiting, s.Partition.Number)
		if len(f.waiting) == 0 {
			c.failovers[f.how] = append(c.failovers[f.how], s.Completed-f.at)
			c.outage = nil
		}
	}
}

// reject records that the client library did not accept a record.
func (c *chronicle) reject(s *oracle.Send) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s.Completed, s.Outcome = c.now(), oracle.OutcomeFailed
}

// outcomeOf returns the outcome that an error of the client library guarantees.
func outcomeOf(err error) oracle.Outcome {
	var rejection *client.Error
	switch {
	case err == nil:
		return oracle.OutcomeAcknowledged
	case errors.Is(err, client.ErrOutcomeUnknown):
		return oracle.OutcomeUnknown
	case errors.Is(err, client.ErrDeliveryTimeout), errors.Is(err, client.ErrClosed), errors.Is(err, client.ErrUnreachable):
		return oracle.OutcomeFailed
	case errors.As(err, &rejection):
		switch rejection.Outcome() {
		case protocol.NotDone:
			return oracle.OutcomeFailed
		case protocol.Done:
			return oracle.OutcomeAcknowledged
		}
	}
	return oracle.OutcomeUnknown
}

// startOutage starts measuring how long a leader's partitions acknowledge nothing.
func (c *chronicle) startOutage(how string, led []int32) {
	f := &outage{how: how, at: c.now(), waiting: map[int32]bool{}}
	for _, number := range led {
		f.waiting[number] = true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.outage = nil
	if len(led) > 0 {
		c.outage = f
	}
}

// poll records one partition's fetch result for a consumer that expected offset next, and returns
// the offset that it expects now. The client prefetches, so its high watermark is compared only
// with its own earlier ones.
func (c *chronicle) poll(reader int, invoked time.Duration, next id.Offset, f *client.Fetched) id.Offset {
	p := &oracle.Poll{
		Client: reader, Partition: id.Partition{Topic: c.topic, Number: f.Partition}, Invoked: invoked, Completed: c.now(), Offset: next,
		LogStart: f.LogStart, HighWatermark: f.HighWatermark, Weak: true, Damaged: errors.Is(f.Err, protocol.CodeDamaged),
	}
	for i := range f.Records {
		r := &f.Records[i]
		v, ok := valueOf(r.Value)
		if !ok {
			c.violate("damage-served", fmt.Sprintf("offset %d of %v holds a record that was never produced",
				r.Offset, p.Partition))
			return next
		}
		p.Records = append(p.Records, oracle.Seen{Offset: r.Offset, Value: v})
		next = r.Offset + 1
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.Damaged {
		c.damaged++
	}
	if len(p.Records) > 0 {
		c.records += len(p.Records)
		p.Records = slices.Clip(p.Records)
		c.history.Polls = append(c.history.Polls, p)
	}
	return next
}

// list records a response with a partition's end offset.
func (c *chronicle) list(lister int, invoked time.Duration, l *protocol.ListedOffset) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.history.Lists = append(c.history.Lists, &oracle.List{
		Client: lister, Partition: id.Partition{Topic: c.topic, Number: l.Partition}, Invoked: invoked, Completed: c.now(),
		Earliest: l.LogStart, Latest: l.Offset, Exact: true,
	})
}
