package groups

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// network is a coordinator with its clients, in virtual time. A batch is applied one tick after it
// was proposed, and every message takes at least a tick. With faults, requests and responses are
// lost, delayed or duplicated, and coordinators fail.
type network struct {
	*host
	random   *rand.Rand
	faults   bool
	events   timers
	readers  []*client
	waiting  map[partitions.Request]func(*Beaten)
	topics   []*catalog.State // successive catalog states
	known    int              // which of them the coordinator knows
	named    int
	stops    int                        // how often a client stopped reading a partition
	progress map[id.Partition]id.Offset // how far each partition was read
}

// client is a well-behaved member. It reads its assignment, releases the rest, and stops after a
// session timeout without a response.
type client struct {
	name, instance string
	topics         []id.Topic
	epoch          int32
	reads          []id.Partition
	attempt        int           // of a heartbeat; responses to older ones are ignored
	lastAcked      time.Duration // when the last acknowledged heartbeat was sent
	stopped        bool
	next           map[id.Partition]id.Offset // to be read
	commits        int                        // sent
	committed      int                        // the latest that arrived: they come in order, as over one connection
}

const session = 10 * time.Second

func newNetwork(t testing.TB, seed uint64, topics ...string) *network {
	w := &network{
		host: newHost(t, Limits{}), random: rand.New(rand.NewPCG(seed, 0)), waiting: map[partitions.Request]func(*Beaten){},
		progress: map[id.Partition]id.Offset{},
		topics:   []*catalog.State{topicsNamed(topics...)},
	}
	w.know(0)
	w.paused = true
	return w
}

// know passes a catalog state to the coordinator, unless it has a newer one.
func (w *network) know(topics int) {
	if topics >= w.known {
		w.known = topics
		w.c.Know(w.topics[topics])
	}
}

func (w *network) after(d time.Duration, f func()) {
	w.events.start(&timer{call: f}, w.now.Elapsed+d)
}

// travel delivers a message, or loses it.
func (w *network) travel(arrive func()) {
	delay := time.Millisecond
	if w.faults {
		delay += time.Duration(w.random.IntN(200)) * time.Millisecond
		switch w.random.IntN(20) {
		case 0:
			return
		case 1:
			delay += time.Duration(w.random.IntN(15_000)) * time.Millisecond
		case 2:
			w.after(time.Duration(w.random.IntN(15_000))*time.Millisecond, arrive)
		}
	}
	w.after(delay, arrive)
}

// join starts a client.
func (w *network) join(instance string, topics ...id.Topic) *client {
	w.named++
	m := &client{name: fmt.Sprint("m", w.named), instance: instance, topics: topics, lastAcked: w.now.Elapsed}
	w.readers = append(w.readers, m)
	w.beat(m)
	return m
}

func (w *network) beat(m *client) {
	if m.stopped {
		return
	}
	m.attempt++
	attempt, sent := m.attempt, w.now.Elapsed
	q := Beat{
		Group: "g", Member: m.name, Instance: m.instance, Epoch: m.epoch, Session: int32(session.Milliseconds()), Rebalance: 30_000, Topics: m.topics,
		Owned: m.reads, Wait: 60_000,
	}
	w.travel(func() {
		again := q
		n := w.send(&again)
		w.waiting[n] = func(a *Beaten) {
			w.travel(func() {
				if m.attempt == attempt && !m.stopped {
					w.answered(m, sent, a)
				}
			})
		}
	})
	w.after(5*time.Second, func() {
		if m.attempt == attempt {
			w.beat(m)
		}
	})
}

func (w *network) answered(m *client, sent time.Duration, a *Beaten) {
	switch {
	case errors.Is(a.Err, ErrFencedInstance): // its operator restarts it
		w.stop(m)
		w.join(m.instance, m.topics...)
	case errors.Is(a.Err, ErrFencedMember):
		m.reads, m.epoch = nil, 0
		w.beat(m)
	case a.Err != nil:
		m.attempt++
		w.after(200*time.Millisecond, func() { w.beat(m) })
	default:
		m.lastAcked, m.epoch = sent, a.Epoch
		gives := without(m.reads, a.Partitions)
		w.stops += len(gives)
		m.reads = slices.Concat(a.Partitions, gives)
		slices.SortFunc(m.reads, id.Partition.Compare)
		if len(gives) == 0 {
			w.beat(m)
			return
		}
		m.attempt++
		attempt := m.attempt
		w.after(time.Duration(w.random.IntN(400))*time.Millisecond, func() { // it finishes what it has begun
			if m.attempt == attempt {
				m.reads = a.Partitions
				w.beat(m)
			}
		})
	}
}

// read has a client read and commit a record of each partition, starting from the group's offset in
// a new one.
func (w *network) read(m *client) {
	next := map[id.Partition]id.Offset{}
	q := CommitOffsets{Group: "g", Member: m.name, Instance: m.instance, Epoch: m.epoch}
	for _, p := range m.reads {
		from, goes := m.next[p]
		if !goes {
			o, _ := w.machine.Group("g").Commit(p)
			from = o.Offset
		}
		next[p] = from + 1
		q.Offsets = append(q.Offsets, Commit{Partition: p, Offset: from + 1})
	}
	m.next = next
	m.commits++
	number := m.commits
	w.travel(func() {
		if number > m.committed {
			m.committed = number
			w.send(&q)
		}
	})
}

// checkCommits checks that offsets never go back: a partition's new owner starts at the last
// owner's commit, and the last owner commits no more.
func (w *network) checkCommits() {
	g := w.machine.Group("g")
	if g == nil {
		return
	}
	for _, o := range g.Commits {
		if o.Offset < w.progress[o.Partition] {
			w.t.Fatalf("%v: the group goes back from %d to %d in %v", w.now.Elapsed, w.progress[o.Partition], o.Offset, o.Partition)
		}
		w.progress[o.Partition] = o.Offset
	}
}

func (w *network) stop(m *client) {
	m.stopped, m.reads = true, nil
	w.readers = slices.DeleteFunc(w.readers, func(other *client) bool { return other == m })
}

// tick runs everything that is due, and checks that no partition has two readers.
func (w *network) tick() {
	w.t.Helper()
	w.pass(partitions.TickMillis * time.Millisecond)
	for n := len(w.taken); n > 0 && len(w.taken) > 0; n-- {
		w.conclude()
	}
	w.run()
	w.events.fire(w.now.Elapsed)
	for _, n := range sorted(w.waiting) {
		if a := w.answers[n]; a != nil {
			f := w.waiting[n]
			delete(w.waiting, n)
			f(a.(*Beaten))
		}
	}
	w.checkCommits()
	readers := map[id.Partition]*client{}
	for _, m := range w.readers {
		if w.now.Elapsed-m.lastAcked >= session {
			m.reads, m.epoch = nil, 0
		}
		maps.DeleteFunc(m.next, func(p id.Partition, _ id.Offset) bool { return !slices.Contains(m.reads, p) })
		for _, p := range m.reads {
			if readers[p] != nil {
				w.t.Fatalf("%v: %v is read by %+v and by %+v", w.now.Elapsed, p, readers[p], m)
			}
			readers[p] = m
		}
		if len(m.reads) > 0 && w.random.IntN(10) == 0 {
			w.read(m)
		}
	}
}

// settled returns an error unless every client reads its target.
func (w *network) settled() error {
	g, read := w.machine.Group("g"), 0
	if g == nil || len(g.Members) != len(w.readers) || g.moving() {
		return fmt.Errorf("%d clients, the group: %+v", len(w.readers), g)
	}
	for _, m := range w.readers {
		if at := g.Member(m.name); at == nil || !slices.Equal(m.reads, at.Target) {
			return fmt.Errorf("%+v is to read %+v", m, at)
		}
		read += len(m.reads)
	}
	known := w.topics[len(w.topics)-1]
	for name, t := range known.ByName.All() {
		if t >= catalog.FirstUserTopic && slices.ContainsFunc(w.readers, func(m *client) bool { return slices.Contains(m.topics, name) }) {
			read -= len(known.Topics.At(t).Partitions)
		}
	}
	if read != 0 {
		return fmt.Errorf("%d partitions are not read", -read)
	}
	return nil
}

// settle advances time until every client reads its target, and returns how long that took.
func (w *network) settle(limit time.Duration) time.Duration {
	w.t.Helper()
	start := w.now.Elapsed
	for w.settled() != nil {
		w.tick()
		if w.now.Elapsed-start > limit {
			w.t.Fatalf("after %v: %v", limit, w.settled())
		}
	}
	return w.now.Elapsed - start
}

// TestAChangeSettlesSoon has 100 members share 1,000 partitions. Only what moves stops, and only once.
func TestAChangeSettlesSoon(t *testing.T) {
	w := newNetwork(t, 1, "t:500", "u:300", "v:200")
	for range 100 {
		w.join("", "t", "u", "v")
	}
	t.Logf("100 members have begun after %v", w.settle(3*time.Second))
	for _, c := range []struct {
		what   string
		change func()
		stops  int
	}{
		{"one joins", func() { w.join("", "t", "u", "v") }, 9},
		{"ten join", func() {
			for range 10 {
				w.join("", "t", "u", "v")
			}
		}, 99},
		{"ten leave", func() {
			q := &Leave{Group: "g"}
			for _, m := range slices.Clone(w.readers[:10]) {
				w.stop(m)
				q.Members = append(q.Members, Leaving{Member: m.name})
			}
			w.send(q)
		}, 0},
	} {
		w.stops = 0
		c.change()
		took := w.settle(3 * time.Second)
		t.Logf("%s: settled after %v, %d partitions stopped", c.what, took, w.stops)
		if w.stops > c.stops {
			t.Errorf("%s: %d partitions stopped, not %d", c.what, w.stops, c.stops)
		}
	}
}

// fault injects one random fault.
func (w *network) fault() {
	any := func() *client { return w.readers[w.random.IntN(len(w.readers))] }
	switch n := w.random.IntN(12); {
	case n < 3 && len(w.readers) < 12:
		topics := [][]id.Topic{{"t"}, {"t", "u"}, {"u"}}[w.random.IntN(3)]
		w.join([]string{"", fmt.Sprint("static-", w.named)}[w.random.IntN(2)], topics...)
	case n < 5 && len(w.readers) > 1: // a client ends; one with an instance is started again
		m := any()
		w.stop(m)
		if m.instance != "" {
			w.after(time.Duration(w.random.IntN(20_000))*time.Millisecond, func() { w.join(m.instance, m.topics...) })
		} else if w.random.IntN(2) == 0 {
			w.travel(func() { w.send(&Leave{Group: "g", Members: []Leaving{{Member: m.name}}}) })
		}
	case n == 5 && len(w.readers) > 0:
		any().topics = []id.Topic{"t", "u"}
	case n == 6 && len(w.waiting) > 0: // a connection breaks
		waiting := sorted(w.waiting)
		w.c.GiveUp(waiting[w.random.IntN(len(waiting))])
	case n == 7:
		newest := len(w.topics)
		w.topics = append(w.topics, topicsNamed(fmt.Sprint("t:", len(w.topics[newest-1].Topics.At(16).Partitions)+w.random.IntN(3)), "u:4"))
		w.after(time.Duration(w.random.IntN(3000))*time.Millisecond, func() { w.know(newest) })
	case n == 8: // what was proposed is applied, or lost
		for _, p := range w.taken {
			if w.random.IntN(2) == 0 {
				break
			}
			w.log = append(w.log, p.Batch)
		}
		w.failOver()
		w.known = w.random.IntN(len(w.topics)) // another broker may be behind
		w.know(w.known)
		newest := len(w.topics) - 1
		w.after(time.Duration(w.random.IntN(3000))*time.Millisecond, func() { w.know(newest) })
	}
}

// TestNobodyReadsWhatAnotherReads has clients come and go, responses get lost and coordinators
// fail. Once the faults stop, every partition is read.
func TestNobodyReadsWhatAnotherReads(t *testing.T) {
	testenv.Long(t)
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newNetwork(t, seed, "t:10", "u:4")
			w.faults = true
			for range 2000 {
				if w.random.IntN(20) == 0 {
					w.fault()
				}
				w.tick()
			}
			w.faults = false
			w.join("", "t", "u")
			w.know(len(w.topics) - 1)
			w.settle(time.Minute)
		})
	}
}
