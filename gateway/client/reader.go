package client

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// reader prefetches records for the partitions being consumed. One goroutine plans the fetches.
// Each fetch runs in its own goroutine, so a slow or unreachable broker delays only its own
// partitions. A partition is in one fetch at a time.
type reader struct {
	client    *Client
	wake      chan struct{}   // capacity 1
	done      <-chan struct{} // closed when the reader must end before the client; nil: never
	decoders  sync.Pool       // of *decoder
	isolation protocol.Isolation
	rack      string // where to prefer a follower; empty to fetch only from leaders
	holes     bool   // collect also returns progress past offsets that have no record
	crossGaps bool   // collect does not stop at a gap

	mu         sync.Mutex
	partitions []*partitionReader    // in the order of Consume
	whole      map[string]id.TopicID // topics consumed in full, including partitions added later
	rounds     uint64                // counts fetches, see partitionReader.served
	more       chan struct{}         // closed and replaced when collect has something new
	started    bool
}

func newReader(c *Client) *reader {
	return &reader{client: c, wake: make(chan struct{}, 1), whole: map[string]id.TopicID{}, more: make(chan struct{}),
		isolation: c.settings.isolation, rack: c.settings.rack,
		decoders: sync.Pool{New: func() any { return new(decoder) }}}
}

// read starts reading partitions. With whole, it also reads those that are added to the topic
// later. It returns false after Close.
func (r *reader) read(t *topic, numbers []int32, offsets []id.Offset, whole bool) bool {
	r.forget(t.name, numbers)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.started {
		if !r.client.run(r.run) {
			return false
		}
		r.started = true
	}
	for i, number := range numbers {
		r.add(t, number, offsets[i])
	}
	if whole {
		r.whole[t.name] = t.id
		// Partitions may have been added since t was looked up, when addNewPartitions did not yet
		// find the topic in whole.
		if now := (*r.client.topics.known.Load())[t.name]; now != nil && now.id == t.id {
			r.addFrom(now, len(t.producers))
		}
	}
	r.signal()
	return true
}

// add starts reading a partition. The caller holds mu.
func (r *reader) add(t *topic, number int32, from id.Offset) {
	r.partitions = append(r.partitions, &partitionReader{topic: t, number: number, next: from, polledTo: from,
		ready: Fetched{LogStart: NoOffset, HighWatermark: NoOffset, StableOffset: NoOffset, LogEnd: NoOffset}})
}

// addFrom starts reading, at offset 0, each partition numbered first or higher that is not being
// read yet. The caller holds mu.
func (r *reader) addFrom(t *topic, first int) {
	reads := map[int32]bool{}
	for _, x := range r.partitions {
		if x.topic.id == t.id {
			reads[x.number] = true
		}
	}
	for number := int32(first); number < int32(len(t.producers)); number++ {
		if !reads[number] {
			r.add(t, number, 0)
		}
	}
}

// addNewPartitions starts reading the partitions that were added to a topic, if the topic is
// consumed in full.
func (r *reader) addNewPartitions(t *topic, first int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.whole[t.name] == t.id {
		r.addFrom(t, first)
		r.signal()
	}
}

func (r *reader) forget(topic string, numbers []int32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(numbers) == 0 {
		delete(r.whole, topic)
	}
	r.partitions = slices.DeleteFunc(r.partitions, func(x *partitionReader) bool {
		return x.topic.name == topic && (len(numbers) == 0 || slices.Contains(numbers, x.number))
	})
}

// collect returns what is ready for Poll, and a channel that is closed when there is more.
func (r *reader) collect() ([]Fetched, <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var partitions []Fetched
	for _, x := range r.partitions {
		if len(x.ready.Gaps) > 0 && !r.crossGaps {
			partitions = append(partitions, x.polledToGap())
		} else if f, ok := x.polled(r.holes); ok {
			partitions = append(partitions, f)
		}
	}
	if len(partitions) > 0 {
		r.signal()
	}
	return partitions, r.more
}

func (r *reader) signal() { wakeUp(r.wake) }

// run plans and starts fetches until the client is closed.
func (r *reader) run() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		groups, next := r.plan(time.Now())
		for to, group := range groups {
			r.client.run(func() { r.fetch(to, group) })
		}
		if next.IsZero() {
			timer.Stop()
		} else {
			timer.Reset(time.Until(next))
		}
		select {
		case <-r.wake:
		case <-timer.C:
		case <-r.done:
			return
		case <-r.client.closing.Done():
			return
		}
	}
}

// route identifies the partitions that are fetched together. Each broker has several routes, and a
// partition always uses the same lane. The broker can thus read for one route while the client
// decodes the response for another.
type route struct {
	address string
	lane    int32
	rack    string // set if the broker was chosen as a follower in this rack
}

// fetchLanes is the number of concurrent fetches that a reader sends to each broker. With one,
// broker and client would wait for each other in turn. Many more would only make the responses
// smaller.
const fetchLanes = 3

// plan groups the partitions that are due by their route, and marks them busy. next is when another
// one will be due.
func (r *reader) plan(now time.Time) (groups map[route][]*partitionReader, next time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	groups = make(map[route][]*partitionReader)
	for _, x := range r.partitions {
		due, later := x.due(now, r.client.settings.fetchBytes)
		if !due {
			if !later.IsZero() && (next.IsZero() || later.Before(next)) {
				next = later
			}
			continue
		}
		to := r.routeOf(x, now)
		if len(groups[to]) < protocol.MaxPartitions {
			x.busy = true
			groups[to] = append(groups[to], x)
		} else {
			r.signal() // the next plan takes it
		}
	}
	for _, group := range groups {
		// A broker fills its response in the order of the request, so the partitions that have
		// waited longest come first.
		slices.SortStableFunc(group, func(a, b *partitionReader) int { return cmp.Compare(a.served, b.served) })
	}
	return groups, next
}

// fetch sends one fetch for a group of partitions and stores the results.
func (r *reader) fetch(to route, group []*partitionReader) {
	request := r.request(group)
	request.Rack = to.rack
	resp, sent := new(protocol.FetchResponse), time.Now()
	err := r.client.cluster.request(r.client.closing, forFetch, to.address, request, resp)
	if err == nil && len(resp.Partitions) != len(group) {
		err = protocol.NewError(protocol.CodeInternal, "requested %d partitions but the response has %d", len(group),
			len(resp.Partitions))
	}
	if err != nil {
		r.failed(to, group, err)
		return
	}
	results := make([]decoded, len(group))
	d := r.decoders.Get().(*decoder)
	for i := range group {
		results[i] = d.decode(&resp.Partitions[i], request.Partitions[i].Offset)
	}
	r.decoders.Put(d)

	now, updated, reroute := time.Now(), false, map[string]struct{}{}
	empty := !slices.ContainsFunc(results, decoded.hasUpdate)
	var waits []StoreWait
	r.mu.Lock()
	r.rounds++
	for i, x := range group {
		x.busy = false
		if empty {
			x.pause = sent.Add(min(emptyPause, r.client.settings.fetchWait))
		}
		if results[i].bytes > 0 {
			x.served = r.rounds
		}
		p := &resp.Partitions[i]
		if r.client.settings.onStoreWait != nil && x.store.note(p, now) {
			waits = append(waits, StoreWait{x.topic.name, x.number, now.Sub(x.store.since), x.store.failure})
		}
		fresh, lookUp := x.take(p, results[i], now)
		updated = updated || fresh
		x.noteFollower(to, lookUp, now)
		if x.topic.noteLeader(x.number, p.Term, asError(p.Err)) || lookUp {
			reroute[x.topic.name] = struct{}{}
		}
	}
	r.notifyIf(updated)
	r.mu.Unlock()
	for _, w := range waits {
		r.client.settings.onStoreWait(w)
	}
	for name := range reroute {
		r.client.topics.refresh(name)
	}
	r.signal()
}

// asError converts e to an error without turning a nil pointer into a non-nil interface.
func asError(e *protocol.Error) error {
	if e == nil {
		return nil
	}
	return e
}

func (r *reader) request(group []*partitionReader) *protocol.FetchRequest {
	s := &r.client.settings
	// The broker reserves this many bytes while the fetch waits, and stops reading a connection
	// whose budget is used up. Requesting more than these partitions can return would block the
	// other fetches.
	limit := min(fetchFrameBytes, len(group)*s.fetchBytes)
	request := &protocol.FetchRequest{MinBytes: 1, MaxBytes: int32(limit), WaitMillis: int32(s.fetchWait.Milliseconds()),
		Isolation: r.isolation}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, x := range group {
		request.Partitions = append(request.Partitions, protocol.FetchPartition{
			Topic: x.topic.name, TopicID: x.topic.id, Partition: x.number, Offset: x.next, MaxBytes: int32(s.fetchBytes),
		})
	}
	return request
}

// fetchFrameBytes bounds the batches in one response, which must fit into a frame.
const fetchFrameBytes = 4 << 20

// failed backs off a group of partitions after a failed fetch. Poll returns the error only if it is
// fatal. Otherwise the fetch is retried.
func (r *reader) failed(to route, group []*partitionReader, err error) {
	now := time.Now()
	r.mu.Lock()
	updated := false
	for _, x := range group {
		x.busy = false
		x.postpone(now, err)
		if !errors.Is(err, protocol.CodeThrottled) { // a quota is no reason to leave the rack
			x.noteFollower(to, true, now)
		}
		if isFatal(err) {
			x.stopped, updated = true, true
			x.ready.Err = wrapError("fetch "+x.topic.name, err)
		}
	}
	r.notifyIf(updated)
	r.mu.Unlock()
	for _, x := range group {
		r.client.topics.refresh(x.topic.name)
	}
	r.signal()
}

// notifyIf wakes the callers of Poll if updated is true. The caller holds mu.
func (r *reader) notifyIf(updated bool) {
	if updated {
		close(r.more)
		r.more = make(chan struct{})
	}
}
