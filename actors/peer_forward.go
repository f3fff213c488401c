package actors

import (
	"fmt"
	"maps"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// forward is a request to another broker, from when it is queued until its response arrives.
type forward struct {
	partition id.Partition
	request   forwarded
	frame     []byte // until it is sent
	number    uint64 // once it is sent
	ticks     uint64 // its timeout; once it is sent, the tick at which it expires
	queueWait bool   // it may wait for a queue's records
}

// prepare encodes a request, or returns an error if it is too large for the other broker.
func (p *peer) prepare(partition id.Partition, q forwarded) (*forward, error) {
	now := p.shared.seams.Clock.Now().Elapsed
	f := &forward{partition: partition, request: q, frame: requestFrame(p.shared.incarnation, partition, q, now)}
	wait := max(q.until()-now, 0)
	f.queueWait = wait > 0 && q.kindNumber() == reqQueue
	if requestKinds[q.kindNumber()].shortTimeout {
		wait += p.shared.limits.ReadWait
	} else {
		wait += p.shared.limits.ForwardWait
	}
	f.ticks = uint64((wait + tickTime - 1) / tickTime)
	if len(f.frame) > maxRequestBytes {
		return nil, fmt.Errorf("%v: cannot forward a request of %d bytes to broker %v: the limit is %d: %w",
			partition, len(f.frame), p.node, maxRequestBytes, partitions.ErrBatchTooLarge)
	}
	return f, nil
}

// request sends a request about a partition to the broker, or rejects it.
func (p *peer) request(partition id.Partition, q forwarded) {
	f, err := p.prepare(partition, q)
	if err != nil {
		q.reject(err)
		return
	}
	p.submit(f)
}

// submit queues a prepared request, or rejects it.
func (p *peer) submit(f *forward) {
	if err := p.linkError(f.partition); err != nil {
		f.request.reject(err)
	} else if !p.post(f) {
		f.request.reject(fmt.Errorf("%v: the send queue for broker %v is full: %w",
			f.partition, p.node, partitions.ErrThrottled))
	}
}

func (f *forward) weight() int64 { return int64(f.request.size() + requestHeader) }

// stream returns the request's stream: a plain produce must not pass an earlier one for its
// partition. Other kinds of request have no stream.
func (f *forward) stream() stream {
	if f.request.kindNumber() != reqProduce {
		return stream{}
	}
	return stream{partition: f.partition}
}

// queueWaitsPerForward scales Limits.Forwards to the limit for requests that wait for a queue's
// records. Each idle worker has one per partition, so they must not use up the limit of producers
// and acknowledgements.
const queueWaitsPerForward = 16

func (f *forward) deliver(c *peerSender) {
	pending, limit := len(c.pending)-c.queueWaits, c.limits.Forwards
	if f.queueWait {
		pending, limit = c.queueWaits, queueWaitsPerForward*limit
	}
	if pending >= limit {
		f.request.reject(fmt.Errorf("%v: %d requests are already waiting for broker %v: %w",
			f.partition, pending, c.peer.node,
			partitions.ErrThrottled))
		return
	}
	switch earlier := c.chunked.last(f.stream()); {
	case len(f.frame) > MaxFrameBytes:
		c.sendLargeRequest(f)
	case earlier == nil:
		f.send(c)
	case !c.sendBehind(earlier, f):
		c.rejectQueued(f)
	}
}

func (f *forward) send(c *peerSender) {
	frame := f.frame
	f.frame = nil
	setNumber(frame, c.assignNumber(f))
	if !c.sendFrame(frame) {
		f.abandon(c)
		return
	}
	c.await(f)
}

func (f *forward) abandon(c *peerSender) {
	c.leaders.forgetLeader(f.partition, c.peer.node)
	c.safely(func() { f.request.reject(c.unreachableError(f)) })
}

// assignNumber gives a request the next number, and returns it.
func (c *peerSender) assignNumber(f *forward) uint64 {
	c.number++
	f.number = c.number
	return f.number
}

// await starts the wait for the response to a request that was sent.
func (c *peerSender) await(f *forward) {
	f.ticks += c.ticks
	if len(c.pending) == 0 || f.ticks < c.nextExpiry {
		c.nextExpiry = f.ticks
	}
	c.pending[f.number] = f
	if f.queueWait {
		c.queueWaits++
	}
}

// forget undoes await.
func (c *peerSender) forget(f *forward) {
	delete(c.pending, f.number)
	if f.queueWait {
		c.queueWaits--
	}
}

func (c *peerSender) unreachableError(f *forward) error {
	return fmt.Errorf("%v: broker %v is unreachable: %w", f.partition, c.peer.node, partitions.ErrNotReady)
}

// forwardCancel ends a forwarded request's wait.
type forwardCancel struct{ of *forward }

func (w forwardCancel) weight() int64 { return 0 }

// deliver sends the cancellation if the request is in flight. One that was not queued yet is
// canceled again afterwards: see routedRequest.submitCancelable.
func (w forwardCancel) deliver(c *peerSender) {
	if f := w.of; c.pending[f.number] == f {
		c.sendFrame(cancelFrame(f.number))
	}
}

// incomingResponse is a response from the other broker.
type incomingResponse struct {
	request peerRequest
	body    frameReader
	bytes   int64
}

func (a *incomingResponse) weight() int64 { return a.bytes }

// deliver completes the matching request. It ignores a response that is duplicated, late, or for an
// earlier incarnation.
func (a *incomingResponse) deliver(c *peerSender) {
	f := c.pending[a.request.number]
	if f == nil || a.request.incarnation != c.incarnation || a.request.kindNumber != f.request.kindNumber() {
		return
	}
	c.forget(f)
	c.safely(func() {
		if err := f.request.readResponse(&a.body, responseContext{leaders: c.leaders, partition: f.partition, from: c.peer.node}); err != nil {
			f.request.reject(f.lost(err))
		}
	})
}

// lost returns the error for a request that was sent and will never get a response.
func (f *forward) lost(why error) error {
	return lostError(f.request, fmt.Errorf("%v: %w: %v", f.partition, partitions.ErrNotReady, why))
}

// linkEnded signals that the link has ended, so responses in transit are lost.
type linkEnded struct{}

func (*linkEnded) weight() int64 { return 0 }

func (*linkEnded) deliver(c *peerSender) {
	c.dropChunked(everyFrame)
	c.bulk.reset()
	c.rejectPending(func(*forward) bool { return true }, fmt.Errorf("the peer connection to broker %v was closed",
		c.peer.node))
}

// supersededTicks is how long to wait for the response of a former leader. It is either in transit
// or will never come.
const supersededTicks = 4 // 200 ms

// shortenSuperseded shortens the timeout of requests whose partition has a new leader. The old one
// may have failed without its link ending, and while they wait no produce goes to the new one: see
// produceOrder.
func (c *peerSender) shortenSuperseded() {
	changes := c.leaders.changes.Load()
	if changes == c.leaderChanges {
		return
	}
	c.leaderChanges = changes
	c.dropSuperseded()
	for _, f := range c.pending { // any order
		if node, _ := c.leaders.leader(f.partition); node != 0 && node != c.peer.node {
			f.ticks = min(f.ticks, c.ticks+supersededTicks)
			c.nextExpiry = min(c.nextExpiry, f.ticks)
		}
	}
}

// extendReads restarts the timeout of reads while a large response arrives: theirs may be that one
// or queued behind it. On a slow link a large batch could otherwise never be fetched.
func (c *peerSender) extendReads() {
	if !c.chunks.responding.Swap(false) {
		return
	}
	until := c.ticks + uint64(c.limits.ReadWait/tickTime)
	for _, f := range c.pending { // any order
		if requestKinds[f.request.kindNumber()].largeResponse {
			f.ticks = max(f.ticks, until)
		}
	}
}

// expire rejects the requests that have timed out. Time is counted in ticks.
func (c *peerSender) expire() {
	if len(c.pending) == 0 || c.ticks < c.nextExpiry {
		return
	}
	c.rejectPending(func(f *forward) bool { return f.ticks <= c.ticks }, fmt.Errorf("broker %v did not respond in time",
		c.peer.node))
	first := true
	for _, f := range c.pending { // any order: a minimum
		if first || f.ticks < c.nextExpiry {
			c.nextExpiry, first = f.ticks, false
		}
	}
}

// rejectPending rejects the requests in flight that match which, in the order in which they were
// sent.
func (c *peerSender) rejectPending(which func(*forward) bool, why error) {
	for _, number := range slices.Sorted(maps.Keys(c.pending)) {
		f := c.pending[number]
		if !which(f) {
			continue
		}
		c.forget(f)
		c.leaders.forgetLeader(f.partition, c.peer.node)
		c.safely(func() { f.request.reject(f.lost(why)) })
	}
}

// rejectAll completes all requests when the broker stops. Responses to the other broker are still
// sent.
func (c *peerSender) rejectAll() {
	for _, item := range append(slices.Clone(c.taken[c.at:]), c.queue.close(errStopped)...) {
		if f, ok := item.(*forward); ok {
			c.safely(func() { f.request.reject(errStopped) })
			continue
		}
		item.deliver(c)
	}
	c.taken, c.at = nil, 0
	c.sendMerged()
	c.dropChunked(everyFrame)
	c.rejectPending(func(*forward) bool { return true }, errStopped)
}
