package actors

import (
	"fmt"
	"maps"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// forward is a request on its way to the broker that leads its partition, and its answer on the way back.
type forward struct {
	partition id.Partition
	request   forwarded
	frame     []byte // until it is sent
	number    uint64 // once it is sent
	ticks     uint64 // that it waits for its answer; once it is sent, the tick at which it is given up
	queueWait bool   // it may wait for a queue's records
}

// prepare makes the forward of a request, unless it is too large for the other broker.
func (p *peer) prepare(partition id.Partition, q forwarded) (*forward, error) {
	now := p.shared.seams.Clock.Now().Elapsed
	f := &forward{partition: partition, request: q, frame: requestFrame(p.shared.incarnation, partition, q, now)}
	wait := max(q.until()-now, 0)
	f.queueWait = wait > 0 && q.what() == askQueue
	if requestKinds[q.what()].shortTimeout {
		wait += p.shared.limits.ReadWait
	} else {
		wait += p.shared.limits.ForwardWait
	}
	f.ticks = uint64((wait + tickTime - 1) / tickTime)
	if limit := p.shared.maxRequestBytes(); len(f.frame) > limit {
		return nil, fmt.Errorf("%v: cannot forward a request of %d bytes to broker %v: the limit is %d: %w",
			partition, len(f.frame), p.node, limit,
			partitions.ErrBatchTooLarge)
	}
	return f, nil
}

// request asks a broker about a partition, or refuses the request.
func (p *peer) request(partition id.Partition, q forwarded) {
	f, err := p.prepare(partition, q)
	if err != nil {
		q.refuse(err)
		return
	}
	p.ask(f)
}

// ask sends a request, or refuses it.
func (p *peer) ask(f *forward) {
	if !p.post(f) {
		f.request.refuse(fmt.Errorf("%v: the send queue for broker %v is full: %w",
			f.partition, p.node, partitions.ErrThrottled))
	}
}

func (f *forward) weight() int64 { return int64(f.request.size() + requestHeader) }

// stream returns the request's stream: a batch must not pass an earlier one for its partition.
func (f *forward) stream() stream {
	if f.request.what() != askProduce {
		return stream{}
	}
	return stream{partition: f.partition}
}

// queueWaitsPerForward scales Limits.Forwards to the limit for requests that wait for a queue's
// records. Each idle worker has one per partition, so they must not use up the limit of producers
// and acknowledgements.
const queueWaitsPerForward = 16

func (f *forward) deliver(c *peerSender) {
	pending, limit := len(c.asked)-c.queueWaits, c.limits.Forwards
	if f.queueWait {
		pending, limit = c.queueWaits, queueWaitsPerForward*limit
	}
	if pending >= limit {
		f.request.refuse(fmt.Errorf("%v: %d requests are already waiting for broker %v: %w",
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
		c.refuseQueued(f)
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
	c.leaders.doubt(f.partition, c.peer.node)
	c.safely(func() { f.request.refuse(c.unlinked(f)) })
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
	if len(c.asked) == 0 || f.ticks < c.nextExpiry {
		c.nextExpiry = f.ticks
	}
	c.asked[f.number] = f
	if f.queueWait {
		c.queueWaits++
	}
}

// forget undoes await.
func (c *peerSender) forget(f *forward) {
	delete(c.asked, f.number)
	if f.queueWait {
		c.queueWaits--
	}
}

func (c *peerSender) unlinked(f *forward) error {
	return fmt.Errorf("%v: broker %v is unreachable: %w", f.partition, c.peer.node, partitions.ErrNotReady)
}

// forwardCancel is the end of a forward's wait.
type forwardCancel struct{ of *forward }

func (w forwardCancel) weight() int64 { return 0 }

// deliver has the broker that was asked end it. One that was not asked yet is ended once more when it is: see routedRequest.askAt.
func (w forwardCancel) deliver(c *peerSender) {
	if f := w.of; c.asked[f.number] == f {
		c.sendFrame(cancelFrame(f.number))
	}
}

// incomingAnswer is an answer of the other broker's.
type incomingAnswer struct {
	request peerRequest
	body    frameReader
	bytes   int64
}

func (a *incomingAnswer) weight() int64 { return a.bytes }

// deliver completes the request that was asked. An answer that comes twice, too late or to an earlier life meets none.
func (a *incomingAnswer) deliver(c *peerSender) {
	f := c.asked[a.request.number]
	if f == nil || a.request.incarnation != c.incarnation || a.request.what != f.request.what() {
		return
	}
	c.forget(f)
	c.safely(func() {
		if err := f.request.readAnswer(&a.body, answerContext{leaders: c.leaders, partition: f.partition, from: c.peer.node}); err != nil {
			f.request.refuse(f.lost(err))
		}
	})
}

// lost is what a request is told that was sent, and whose answer will never be known.
func (f *forward) lost(why error) error {
	return lostError(f.request, fmt.Errorf("%v: %w: %v", f.partition, partitions.ErrNotReady, why))
}

// linkEnded tells that the link has ended: answers that are under way are lost.
type linkEnded struct{}

func (*linkEnded) weight() int64 { return 0 }

func (*linkEnded) deliver(c *peerSender) {
	c.dropChunked(everyFrame)
	c.refuseAsked(func(*forward) bool { return true }, fmt.Errorf("the peer connection to broker %v was closed",
		c.peer.node))
}

// supersededTicks is how long the answer of a broker that leads no more is waited for: it is on its way, or never comes.
const supersededTicks = 4 // 200 ms

// hurrySuperseded gives the requests little time whose partition another broker leads by now. The one that was asked may be dead
// without its link showing it, and while they wait nothing goes to the new leader: see route.
func (c *peerSender) hurrySuperseded() {
	news := c.leaders.news.Load()
	if news == c.leaderNews {
		return
	}
	c.leaderNews = news
	c.dropSuperseded()
	for _, f := range c.asked { // any order
		if node, _ := c.leaders.leader(f.partition); node != 0 && node != c.peer.node {
			f.ticks = min(f.ticks, c.ticks+supersededTicks)
			c.nextExpiry = min(c.nextExpiry, f.ticks)
		}
	}
}

// extendReads restarts the timeout of reads while a large response arrives: theirs may be that one
// or queued behind it. On a slow link a large batch could otherwise never be fetched.
func (c *peerSender) extendReads() {
	if !c.chunks.answering.Swap(false) {
		return
	}
	until := c.ticks + uint64(c.limits.ReadWait/tickTime)
	for _, f := range c.asked { // any order
		if requestKinds[f.request.what()].largeResponse {
			f.ticks = max(f.ticks, until)
		}
	}
}

// expire ends what has waited for too long, counted in ticks.
func (c *peerSender) expire() {
	if len(c.asked) == 0 || c.ticks < c.nextExpiry {
		return
	}
	c.refuseAsked(func(f *forward) bool { return f.ticks <= c.ticks }, fmt.Errorf("broker %v did not respond in time",
		c.peer.node))
	first := true
	for _, f := range c.asked { // any order: a minimum
		if first || f.ticks < c.nextExpiry {
			c.nextExpiry, first = f.ticks, false
		}
	}
}

// refuseAsked completes those requests that were asked, in their order.
func (c *peerSender) refuseAsked(which func(*forward) bool, why error) {
	for _, number := range slices.Sorted(maps.Keys(c.asked)) {
		f := c.asked[number]
		if !which(f) {
			continue
		}
		c.forget(f)
		c.leaders.doubt(f.partition, c.peer.node)
		c.safely(func() { f.request.refuse(f.lost(why)) })
	}
}

// refuseAll completes all requests when the broker stops. Answers to other brokers still leave.
func (c *peerSender) refuseAll() {
	for _, what := range append(slices.Clone(c.taken[c.at:]), c.queue.close(errStopped)...) {
		if f, ok := what.(*forward); ok {
			c.safely(func() { f.request.refuse(errStopped) })
			continue
		}
		what.deliver(c)
	}
	c.taken, c.at = nil, 0
	c.sendMerged()
	c.dropChunked(everyFrame)
	c.refuseAsked(func(*forward) bool { return true }, errStopped)
}
