package actors

import (
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors/admin"

	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

const electionTime = partitions.ElectionTicks * tickTime

// sleepRig has a partition with one record on brokers 2, 3 and 4. Broker 2 leads it at first.
type sleepRig struct {
	*testCluster
	p                  id.Partition
	lead, second, last *testBroker
	term               id.Term // the first leader's

	replicas map[id.Node]*replica.Replica
	turns    map[id.Node]int
	sent     []sentMessage // of the partition, including the lost ones
	// drop, if set, decides which frames are lost. messages has those of the partition.
	drop   func(from, to id.Node, kind byte, messages []replica.Message) bool
	paused map[id.Node]*[]func() // the timers that have fired meanwhile
	racks  bool
}

type sentMessage struct {
	from, to id.Node
	replica.Message
}

type sleepSetup struct {
	settings map[string]string
	racks    bool
	options  func(*testBroker, *Options)
}

// pausableClock withholds the timers of a paused broker.
type pausableClock struct {
	*testInstance
	rig *sleepRig
}

func (c pausableClock) After(d time.Duration, f func()) func() {
	return c.testInstance.After(d, func() {
		if fired := c.rig.paused[c.id]; fired != nil {
			*fired = append(*fired, f)
		} else {
			f()
		}
	})
}

// View implements membership.Feed.
func (r *sleepRig) View() *membership.View {
	all := slices.Clone(r.testCluster.View().Members())
	for i := range all {
		if r.racks {
			all[i].Rack = "rack-" + all[i].Node.String()
		}
	}
	return membership.NewView(1, all)
}

// newAwakeRig returns as soon as the record is acknowledged.
func newAwakeRig(t *testing.T, s sleepSetup) *sleepRig {
	r := &sleepRig{
		testCluster: newStoppedCluster(t, Limits{}, slices.Repeat([]id.Level{catalog.NewestLevel}, 5)...), racks: s.racks,
		replicas: map[id.Node]*replica.Replica{}, turns: map[id.Node]int{}, paused: map[id.Node]*[]func(){},
	}
	r.configure = func(b *testBroker, o *Options) {
		o.Level, o.Members, o.Seams.Clock = catalog.NewestLevel, r, pausableClock{b.instance, r}
		o.Watch = func(replica *replica.Replica) {
			if replica.StateMachine() == nil {
				r.replicas[b.id] = replica
				r.turns[b.id]++
			}
		}
		if s.options != nil {
			s.options(b, o)
		}
	}
	r.lose = r.inspect
	r.startAll()
	r.lead, r.second, r.last = r.brokers[1], r.brokers[2], r.brokers[3]
	r.pass(15 * time.Second) // until no broker counts as starting
	router, fail := r.brokers[0].node.Router(), func(_ *catalog.Topic, err error) {
		if err != nil {
			t.Error(err)
		}
	}
	router.CreateTopic(catalog.CreateTopic{Name: "t", Partitions: 1, Settings: s.settings, Placements: catalog.PlaceOn(1, 2, 3, 4)}, fail)
	r.until("created", func() bool { return router.Catalog().Topic("t") != nil })
	r.p = at(router.Catalog().Topic("t"), 0)
	admin.New(router).Assign(catalog.Assign{Partition: r.p, Nodes: []id.Node{2, 3, 4}, If: catalog.AnyVersion, Pinned: true}, fail)
	r.pass(3 * time.Second)
	if r.leader(r.p) != r.lead {
		t.Fatal("the preferred replica does not lead")
	}
	r.term = r.termOf(r.lead)
	r.write(r.lead)
	return r
}

// newSleepRig returns once the partition sleeps, and has written its commit index.
func newSleepRig(t *testing.T, s sleepSetup) *sleepRig {
	r := newAwakeRig(t, s)
	r.awaitSleep(r.lead, r.second, r.last)
	r.pass(2 * time.Second)
	r.forget()
	return r
}

func (r *sleepRig) inspect(from, to id.Node, frame []byte) bool {
	kind, body, _ := openFrame(frame)
	var messages []replica.Message
	if kind == frameMessages {
		all, _ := body.messages()
		for _, m := range all {
			if m.partition == r.p {
				messages, r.sent = append(messages, m.message), append(r.sent, sentMessage{from, to, m.message})
			}
		}
	}
	return r.drop != nil && r.drop(from, to, kind, messages)
}

// marked reports whether a message is an offer to sleep, or an agreement.
func marked(m replica.Message) bool { return strings.Contains(m.String(), "sleep round") }

// forget starts the counts of messages and turns over.
func (r *sleepRig) forget() {
	r.sent = nil
	clear(r.turns)
}

func (r *sleepRig) count(kind replica.Kind) (n int) {
	for _, m := range r.sent {
		if m.Kind() == kind {
			n++
		}
	}
	return n
}

func (r *sleepRig) termOf(b *testBroker) id.Term { return r.replicas[b.id].RaftStatus().Term }

func (r *sleepRig) leads(b *testBroker) bool {
	return b.instance != nil && b.node.router.find(r.p).leading()
}

func (r *sleepRig) write(b *testBroker) {
	r.t.Helper()
	if a := b.produce(r.p, "x"); a.Err != nil {
		r.t.Fatalf("write through broker %v: %v", b.id, a.Err)
	}
}

func (r *sleepRig) awaitSleep(brokers ...*testBroker) {
	r.t.Helper()
	r.until("asleep", func() bool {
		return !slices.ContainsFunc(brokers, func(b *testBroker) bool {
			return !r.replicas[b.id].Sleep().Status().Asleep || b.node.router.find(r.p).ticking.Load()
		})
	})
}

// staysQuiet fails if the partition sends a message within a time.
func (r *sleepRig) staysQuiet(d time.Duration) {
	r.t.Helper()
	r.forget()
	if r.pass(d); len(r.sent) > 0 {
		r.t.Fatalf("%d messages in %v; the first is %v", len(r.sent), d, r.sent[0])
	}
}

func (r *sleepRig) keepsItsLeader() {
	r.t.Helper()
	for _, b := range []*testBroker{r.lead, r.second, r.last} {
		if term := r.termOf(b); term != r.term || !r.leads(r.lead) {
			r.t.Fatalf("broker %v is in term %d, was in %d; the first leader leads: %t", b.id, term, r.term, r.leads(r.lead))
		}
	}
}

// within fails unless a condition holds before a time has passed.
func (r *sleepRig) within(limit time.Duration, what string, condition func() bool) {
	r.t.Helper()
	began := r.Now().Elapsed
	r.until(what, condition)
	if took := r.Now().Elapsed - began; took > limit {
		r.t.Fatalf("%s after %v, want at most %v", what, took, limit)
	}
}

// failsOver expects a campaign within Raft's longest timeout, and then a new leader. A vote may split.
func (r *sleepRig) failsOver() {
	r.t.Helper()
	r.within(2*electionTime+2*tickTime, "a campaign", func() bool { return r.count(replica.KindPreVote) > 0 })
	r.until("a new leader", func() bool { return r.leads(r.second) || r.leads(r.last) })
}

// silence drops all frames in the given directions, without ending a link.
func (r *sleepRig) silence(directions ...[2]*testBroker) {
	r.drop = func(from, to id.Node, _ byte, _ []replica.Message) bool {
		return slices.ContainsFunc(directions, func(d [2]*testBroker) bool {
			return (d[0] == nil || d[0].id == from) && (d[1] == nil || d[1].id == to)
		})
	}
}

func (r *sleepRig) isolate(b *testBroker) { r.silence([2]*testBroker{b, nil}, [2]*testBroker{nil, b}) }

// pause stops a broker for a time. Its timers fire before the frames that were sent meanwhile arrive.
func (r *sleepRig) pause(b *testBroker, d time.Duration) {
	var fired []func()
	r.paused[b.id], r.hold = &fired, func(_, to id.Node, _ []byte) bool { return to == b.id }
	r.pass(d)
	delete(r.paused, b.id)
	for _, f := range fired {
		f()
	}
	r.run()
	r.releaseHeld()
}

// crash kills a broker, and gives the others the hint.
func (r *sleepRig) crash(b *testBroker, hinted ...*testBroker) {
	b.kill()
	for _, other := range hinted {
		other.node.Crashed(b.id)
	}
}

// active returns the followers that a leader describes as active.
func (r *sleepRig) active(leader *testBroker) (nodes []id.Node) {
	var got responses[partitions.Status]
	leader.node.Router().DescribeHere(r.p, got.take)
	r.run()
	for _, f := range got.only(r.t).Peers {
		if f.Active {
			nodes = append(nodes, f.Node)
		}
	}
	return nodes
}

func (r *sleepRig) underReplicated(b *testBroker) bool {
	lags := b.node.router.find(r.p).lags.Load()
	return lags != nil && len(*lags) > 0
}

func (r *sleepRig) highWatermark(b *testBroker) id.Offset {
	return r.replicas[b.id].Reads().Bounds().HighWatermark
}
