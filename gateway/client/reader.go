package client

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// reader fetches ahead for every partition that is being read. One goroutine plans the fetches. Each fetch has a goroutine of its own, so a slow or
// absent broker holds up only its own partitions. A partition is in one fetch at a time.
type reader struct {
	client    *Client
	wake      chan struct{}   // capacity 1
	over      <-chan struct{} // closed when the reader must end before the client; nil: never
	decoders  sync.Pool       // of *decoder
	isolation protocol.Isolation
	holes     bool // collect also returns progress past offsets that have no record

	mu       sync.Mutex
	readings []*reading            // in the order of Consume
	whole    map[string]id.TopicID // topics that are read whole, with partitions that are added later
	rounds   uint64                // counts fetches, see reading.served
	more     chan struct{}         // closed and replaced when collect has something new
	started  bool
}

func newReader(c *Client) *reader {
	return &reader{client: c, wake: make(chan struct{}, 1), whole: map[string]id.TopicID{}, more: make(chan struct{}),
		isolation: c.settings.isolation, decoders: sync.Pool{New: func() any { return new(decoder) }}}
}

// read begins to read partitions; with whole, also those that are added to the topic later. It returns false after Close.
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
		// Partitions may have been added since t was looked up. widen was called then, before whole had the topic.
		if now := (*r.client.topics.known.Load())[t.name]; now != nil && now.id == t.id {
			r.addFrom(now, len(t.producers))
		}
	}
	r.nudge()
	return true
}

// add begins to read a partition. The caller holds mu.
func (r *reader) add(t *topic, number int32, from id.Offset) {
	r.readings = append(r.readings, &reading{topic: t, number: number, next: from, polledTo: from,
		ready: Fetched{LogStart: NoOffset, HighWatermark: NoOffset, StableOffset: NoOffset, LogEnd: NoOffset}})
}

// addFrom begins to read the partitions from a number on that are not being read yet, from their beginnings. The caller holds mu.
func (r *reader) addFrom(t *topic, first int) {
	reads := map[int32]bool{}
	for _, x := range r.readings {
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

// widen begins to read partitions that were added to a topic, if the topic is read whole.
func (r *reader) widen(t *topic, first int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.whole[t.name] == t.id {
		r.addFrom(t, first)
		r.nudge()
	}
}

func (r *reader) forget(topic string, numbers []int32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(numbers) == 0 {
		delete(r.whole, topic)
	}
	r.readings = slices.DeleteFunc(r.readings, func(x *reading) bool {
		return x.topic.name == topic && (len(numbers) == 0 || slices.Contains(numbers, x.number))
	})
}

// collect returns what is ready for Poll, and a channel that is closed when there is more.
func (r *reader) collect() ([]Fetched, <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var partitions []Fetched
	for _, x := range r.readings {
		if f, ok := x.polled(r.holes); ok {
			partitions = append(partitions, f)
		}
	}
	if len(partitions) > 0 {
		r.nudge()
	}
	return partitions, r.more
}

func (r *reader) nudge() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// run plans and starts fetches until the client is closed.
func (r *reader) run() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		groups, next := r.plan(time.Now())
		for to, group := range groups {
			r.client.run(func() { r.fetch(to.address, group) })
		}
		if next.IsZero() {
			timer.Stop()
		} else {
			timer.Reset(time.Until(next))
		}
		select {
		case <-r.wake:
		case <-timer.C:
		case <-r.over:
			return
		case <-r.client.closing.Done():
			return
		}
	}
}

// route is a connection that a group of partitions is fetched over. Each broker has several, and a partition keeps its own. So the broker reads for
// one group while the client decodes the answer for another.
type route struct {
	address string
	way     int32
}

// fetchWays is how many connections a reader uses to each broker. With one, broker and client would wait for each other in turn. Many would only make
// the answers smaller.
const fetchWays = 3

// plan groups the partitions that are due by their route, and marks them busy. next is when another one will be due.
func (r *reader) plan(now time.Time) (groups map[route][]*reading, next time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	groups = make(map[route][]*reading)
	for _, x := range r.readings {
		due, later := x.due(now, r.client.settings.fetchBytes)
		if !due {
			if !later.IsZero() && (next.IsZero() || later.Before(next)) {
				next = later
			}
			continue
		}
		to := route{x.topic.leader(x.number), x.number % fetchWays}
		if len(groups[to]) < protocol.MaxPartitions {
			x.busy = true
			groups[to] = append(groups[to], x)
		} else {
			r.nudge() // the next plan takes it
		}
	}
	for _, group := range groups {
		// A broker fills its answer in the order of the request, so the partitions that have waited longest come first.
		slices.SortStableFunc(group, func(a, b *reading) int { return cmp.Compare(a.served, b.served) })
	}
	return groups, next
}

// fetch sends one fetch for a group of partitions and stores what it brought.
func (r *reader) fetch(address string, group []*reading) {
	request := r.request(group)
	answer, asked := new(protocol.FetchResponse), time.Now()
	err := r.client.cluster.request(r.client.closing, forFetch, address, request, answer)
	if err == nil && len(answer.Partitions) != len(group) {
		err = protocol.NewError(protocol.CodeInternal, "requested %d partitions but the response has %d", len(group),
			len(answer.Partitions))
	}
	if err != nil {
		r.failed(group, err)
		return
	}
	brought := make([]decoded, len(group))
	d := r.decoders.Get().(*decoder)
	for i := range group {
		brought[i] = d.decode(&answer.Partitions[i], request.Partitions[i].Offset)
	}
	r.decoders.Put(d)

	now, news, reroute := time.Now(), false, map[string]struct{}{}
	empty := !slices.ContainsFunc(brought, decoded.tells)
	r.mu.Lock()
	r.rounds++
	for i, x := range group {
		x.busy = false
		if empty {
			x.pause = asked.Add(min(emptyPause, r.client.settings.fetchWait))
		}
		if brought[i].bytes > 0 {
			x.served = r.rounds
		}
		p := &answer.Partitions[i]
		fresh, elsewhere := x.take(p, brought[i], now)
		news = news || fresh
		if x.topic.noteLeader(x.number, p.Term, asError(p.Err)) || elsewhere {
			reroute[x.topic.name] = struct{}{}
		}
	}
	r.tell(news)
	r.mu.Unlock()
	for name := range reroute {
		r.client.topics.refresh(name)
	}
	r.nudge()
}

// asError converts a refusal without making a nil pointer a non-nil error.
func asError(e *protocol.Error) error {
	if e == nil {
		return nil
	}
	return e
}

func (r *reader) request(group []*reading) *protocol.FetchRequest {
	s := &r.client.settings
	// The broker reserves this much while the fetch waits, and stops reading a connection whose budget is used up. Asking for more than these
	// partitions may bring would hold up the other fetches.
	most := min(fetchFrameBytes, len(group)*s.fetchBytes)
	request := &protocol.FetchRequest{MinBytes: 1, MaxBytes: int32(most), WaitMillis: int32(s.fetchWait.Milliseconds()),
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

// fetchFrameBytes bounds the batches of one answer, which has to fit into a frame.
const fetchFrameBytes = 4 << 20

// failed makes a group wait after a fetch without an answer. Poll returns the error only if a broker refused the whole fetch. Otherwise the records
// come when the broker is back.
func (r *reader) failed(group []*reading, err error) {
	now := time.Now()
	r.mu.Lock()
	told := false
	for _, x := range group {
		x.busy = false
		x.postpone(now, err)
		if refused(err) {
			x.stopped, told = true, true
			x.ready.Err = explain("fetch "+x.topic.name, err)
		}
	}
	r.tell(told)
	r.mu.Unlock()
	for _, x := range group {
		r.client.topics.refresh(x.topic.name)
	}
	r.nudge()
}

// tell wakes the callers of Poll if there is news. The caller holds mu.
func (r *reader) tell(news bool) {
	if news {
		close(r.more)
		r.more = make(chan struct{})
	}
}
