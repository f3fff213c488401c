package client

import (
	"fmt"
	"testing"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
)

const fakeLockDuration = 30 * time.Second

// fakeQueue is a queue on topic t, without back-off or delivery limit. fakeBroker.mu guards it.
type fakeQueue struct {
	broker     *fakeBroker
	partitions [2][]*fakeJob
	locks      uint64
	deleted    bool
	delay      time.Duration // of Acquire responses with records
	errCode    protocol.Code // of partition 1 in Acquire responses, if it is not 0
	// fault is called for each Acknowledge request; nil serves them all.
	fault func(*protocol.AcknowledgeRequest) fault
	// requests has the acknowledgements of each request, such as "[accept 0/1+2]".
	requests []string
}

type fakeJob struct {
	value      string
	deliveries int32
	lock       uint64 // 0: not locked
	expires    time.Time
	finished   bool
	last       protocol.Ack // the latest one that was applied
}

func (j *fakeJob) locked() bool { return j.lock != 0 && time.Now().Before(j.expires) }

// newFakeQueue returns a queue with the values in partition 0, and a handle for it.
func newFakeQueue(t *testing.T, values ...string) (*fakeQueue, *Queue) {
	t.Helper()
	b := newFakeBroker("t", 2)
	b.queue = &fakeQueue{broker: b}
	b.queue.add(0, values...)
	q, err := b.client(t, WithBroker("bootstrap:1")).Queue(t.Context(), "q", []string{"t"})
	if err != nil {
		t.Fatal(err)
	}
	return b.queue, q
}

// do runs f under the broker's lock, and wakes the waiting requests.
func (q *fakeQueue) do(f func()) {
	q.broker.mu.Lock()
	defer q.broker.mu.Unlock()
	f()
	q.wake()
}

func (q *fakeQueue) wake() {
	close(q.broker.changed)
	q.broker.changed = make(chan struct{})
}

func (q *fakeQueue) add(partition int, values ...string) {
	q.do(func() {
		for _, v := range values {
			q.partitions[partition] = append(q.partitions[partition], &fakeJob{value: v})
		}
	})
}

func (q *fakeQueue) job(partition, offset int) (j fakeJob) {
	q.do(func() { j = *q.partitions[partition][offset] })
	return j
}

func (q *fakeQueue) handle(s *fakeSession, correlation uint64, m protocol.Message) (handled, connected bool) {
	if q == nil {
		return false, true
	}
	switch m := m.(type) {
	case *protocol.AcquireRequest:
		go q.acquire(s, correlation, m)
	case *protocol.AcknowledgeRequest:
		return true, q.acknowledge(s, correlation, m)
	default:
		return false, true
	}
	return true, true
}

func (q *fakeQueue) acquire(s *fakeSession, correlation uint64, m *protocol.AcquireRequest) {
	timeout := time.After(time.Duration(m.WaitMillis) * time.Millisecond)
	for waiting := true; ; {
		q.broker.mu.Lock()
		response, changed, deleted := &protocol.AcquireResponse{Deliveries: q.lock(m.MaxRecords)}, q.broker.changed, q.deleted
		delay, errCode := q.delay, q.errCode
		q.broker.mu.Unlock()
		if len(response.Deliveries) > 0 {
			pass(delay)
		}
		if errCode != 0 {
			failed := protocol.Delivery{Topic: "t", Partition: 1, Err: protocol.NewError(errCode, "refused")}
			response.Deliveries = append(response.Deliveries, failed)
		}
		switch {
		case deleted:
			s.respond(protocol.EncodeError(correlation, protocol.NewError(protocol.CodeUnknownQueue, "deleted")))
			return
		case len(response.Deliveries) > 0 || !waiting:
			s.respond(protocol.EncodeResponse(correlation, response))
			return
		}
		select {
		case <-changed:
		case <-timeout:
			waiting = false
		case <-s.closed:
			return
		}
	}
}

// lock locks up to n records. A partition's records all come in one batch, locked or not.
func (q *fakeQueue) lock(n int32) (deliveries []protocol.Delivery) {
	for number, jobs := range q.partitions {
		q.locks++
		d := protocol.Delivery{
			Topic: "t", Partition: int32(number), QueueID: 1, Lock: q.locks, LockMillis: fakeLockDuration.Milliseconds(),
		}
		builder := batch.NewBuilder(batch.None)
		for offset, j := range jobs {
			builder.Append(1, nil, []byte(j.value), nil)
			if n > 0 && !j.finished && !j.locked() {
				n--
				j.deliveries++
				j.lock, j.expires = d.Lock, time.Now().Add(fakeLockDuration)
				d.Acquired = append(d.Acquired, protocol.AcquiredRecords{Offset: Offset(offset), Count: 1, Deliveries: j.deliveries})
			}
		}
		if len(d.Acquired) > 0 {
			b, _ := builder.Build(-1, -1, -1)
			d.Batches = [][]byte{b}
			deliveries = append(deliveries, d)
		}
	}
	return deliveries
}

func (q *fakeQueue) acknowledge(s *fakeSession, correlation uint64, m *protocol.AcknowledgeRequest) (connected bool) {
	var f fault
	if q.fault != nil {
		f = q.fault(m)
	}
	if f.dropBefore {
		return false
	}
	response := new(protocol.AcknowledgeResponse)
	var texts []string
	for _, a := range m.Acks {
		texts = append(texts, fmt.Sprintf("%v %d/%d+%d", a.Type, a.Partition, a.Offset, a.Count))
		result := protocol.AckResult{LockMillis: fakeLockDuration.Milliseconds()}
		code := f.code
		if code == 0 {
			code = q.apply(a)
		}
		if code != 0 {
			result.Err = protocol.NewError(code, "refused")
		}
		response.Acks = append(response.Acks, result)
	}
	q.requests = append(q.requests, fmt.Sprint(texts))
	q.wake()
	if !f.dropAfter {
		go func() {
			if f.held != nil {
				<-f.held
			}
			s.respond(protocol.EncodeResponse(correlation, response))
		}()
	}
	return !f.dropAfter
}

func (q *fakeQueue) apply(a protocol.Ack) protocol.Code {
	jobs := q.partitions[a.Partition][a.Offset:][:a.Count]
	for _, j := range jobs {
		switch {
		case j.finished:
			return protocol.CodeRecordFinished
		case !j.locked() || j.lock != a.Lock:
			return protocol.CodeLockLost
		}
	}
	for _, j := range jobs {
		j.last = a
		switch a.Type {
		case AckRenew:
			j.expires = time.Now().Add(fakeLockDuration)
			continue
		case AckAccept, AckReject:
			j.finished = true
		case AckReturn:
			j.deliveries--
		}
		j.lock = 0
	}
	return 0
}
