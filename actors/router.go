package actors

import (
	"fmt"
	"sync/atomic"
	"time"

	"troupe/actors/planner"
	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Router takes requests of clients to the actors that answer them. Its methods never block, and any goroutine may call them. Every completion is
// called exactly once, on any goroutine, possibly before the method returns. Completions must not block.
type Router struct {
	shared  *shared
	routing *routingTable
	orders  *requestQueue[catalogRequest]
	cluster func() partitions.ClusterView
	down    func() (down, of int)
	members membership.Feed
	streams atomic.Uint64 // the last number that NewStream returned
	// creations has the requests that wait for a coordinator topic, by topic ID.
	creations [catalog.FirstUserTopic]topicCreation
	acks      pendingAcks
}

// Catalog returns the newest state by which this broker routes. It is immutable.
func (r *Router) Catalog() *catalog.State { return r.routing.published.Load().state }

// Cluster describes the cluster as this broker sees it.
func (r *Router) Cluster() partitions.ClusterView { return r.cluster() }

// Down returns how many brokers of the cluster are down, as seen from here, and how many there are.
func (r *Router) Down() (down, of int) { return r.down() }

// Now reads the broker's clocks.
func (r *Router) Now() partitions.Moment { return r.shared.seams.Clock.Now() }

// After calls f once after d, on any goroutine. f must not block.
func (r *Router) After(d time.Duration, f func()) { r.shared.seams.Clock.After(d, f) }

// NewStream returns a number for partitions.StreamID that it has not returned before.
func (r *Router) NewStream() uint64 { return r.streams.Add(1) }

// CreateTopic proposes a topic. Without placements, its partitions go to the brokers with the most room, as seen from here. CreateTopic sets At. It
// completes when this broker routes to the partitions, each of those here has opened or shows a problem in its status, and all have leaders or have
// had time to elect them.
//
// Errors: partitions.ErrDiskFull, catalog.ErrTopicExists (with the topic that exists), ErrInvalidName, ErrInvalidPartitions, ErrInvalidSetting,
// ErrTooFewNodes, and those of a produce to the catalog's partition.
func (r *Router) CreateTopic(c catalog.CreateTopic, done func(*catalog.Topic, error)) {
	if err := c.Validate(); err != nil {
		done(nil, err)
		return
	}
	err := r.shared.space.err()
	if err == nil && c.Origin != nil {
		err = r.canRestore()
	}
	if err != nil {
		done(nil, err)
		return
	}
	if len(c.Placements) == 0 {
		state := r.Catalog()
		if c.Placements, err = r.plannerInput(state).PlaceTopic(c); err != nil {
			done(nil, err)
			return
		}
	}
	c.At = r.Now().Time
	r.askCatalog(&createOrder{command: c, what: "topic created", done: done})
}

// AddPartitions proposes more partitions for a topic. Without placements, they go to the brokers with the most room. It completes as CreateTopic
// does.
//
// Errors: those of CreateTopic but for the name's, partitions.ErrUnknownTopic, and catalog.ErrInvalidPartitions for fewer partitions than there are,
// or where the feature level does not allow more.
func (r *Router) AddPartitions(c catalog.AddPartitions, done func(*catalog.Topic, error)) {
	state := r.Catalog()
	err := state.CanAddPartitions()
	if err == nil {
		err = r.shared.space.err()
	}
	if t := state.Topics.At(c.Topic); err == nil && t != nil && len(c.Placements) == 0 {
		var more int32
		if more, err = t.Missing(c.Partitions); err == nil && more > 0 {
			c.Placements, err = r.plannerInput(state).Place(t.Name, t.ID, int32(len(t.Partitions)), more, t.Replicas())
		}
	}
	if err != nil {
		done(nil, err)
		return
	}
	r.askCatalog(&createOrder{command: c, what: "partitions added", done: done})
}

// plannerInput returns what the planner needs to place replicas, as seen from here.
func (r *Router) plannerInput(state *catalog.State) *planner.Input {
	return &planner.Input{State: state, View: r.members.View(), Linked: r.shared.answering, Disks: r.shared.disks(state)}
}

// AlterTopic proposes other settings for a topic. It completes when this broker knows them and has told its partitions.
//
// Errors: partitions.ErrUnknownTopic, catalog.ErrInvalidName for a topic of the broker's own, catalog.ErrInvalidSetting, and those of a produce to
// the catalog's partition.
func (r *Router) AlterTopic(c catalog.AlterTopic, done func(*catalog.Topic, error)) {
	if err := c.Validate(); err != nil {
		done(nil, err)
		return
	}
	r.askCatalog(&alterOrder{command: c, done: done})
}

// DeleteTopic proposes to delete a topic. It completes when this broker no longer routes to it. The topic's bytes are deleted later.
//
// Errors: partitions.ErrUnknownTopic, catalog.ErrInvalidName for a topic of the broker's own.
func (r *Router) DeleteTopic(topic id.TopicID, done func(error)) {
	r.askCatalog(&deleteOrder{command: catalog.DeleteTopic{Topic: topic}, done: done})
}

// InitProducer returns a new producer id, with epoch 0. No id is ever returned twice.
func (r *Router) InitProducer(done func(id.Producer, int16, error)) {
	r.askCatalog(&producerOrder{done: done})
}

func (r *Router) askCatalog(o catalogRequest) {
	if err := r.shared.fence.check(o); err != nil {
		o.refuse(err)
	} else if err := r.orders.push(o); err != nil {
		o.refuse(err)
	}
}

// Produce appends a batch to a partition.
func (r *Router) Produce(p id.Partition, q partitions.Produce, done func(partitions.ProduceAnswer)) {
	r.produce(p, q, nil, done)
}

func (r *Router) produce(p id.Partition, q partitions.Produce, g guard, done func(partitions.ProduceAnswer)) {
	if err := r.shared.fence.err(); err != nil {
		(&produceRequest{Produce: q, done: done}).refuse(err)
		return
	}
	a := r.find(p)
	if a.leading() && a.route.order.idle() {
		q.Request = a.next()
		a.ask(&produceRequest{Produce: q, done: done})
		return
	}
	w := &routedRequest{router: r, partition: p, guard: g}
	w.send(&produceRequest{Produce: q, done: done})
}

// Fetch reads from a partition. Calling stop ends the wait of a parked fetch. stop may be called at any time, more than once.
func (r *Router) Fetch(p id.Partition, q partitions.Fetch, done func(partitions.FetchAnswer)) (stop func()) {
	q.Isolation = r.isolation(q.Isolation)
	a := r.find(p)
	if !a.leading() {
		return r.send(p, &fetchRequest{Fetch: q, done: done})
	}
	q.Request = a.next()
	a.ask(&fetchRequest{Fetch: q, done: done})
	var once atomic.Bool
	return func() {
		if !once.Swap(true) {
			_ = a.queue.pushAlways(giveUp{of: q.Request}) // if the queue is closed, it has refused the fetch, too
		}
	}
}

// Describe returns the state of a partition as its leader sees it. If no broker can be asked, the answer is a stopped replica with the reason.
func (r *Router) Describe(p id.Partition, done func(partitions.Status)) {
	r.send(p, &describeRequest{partition: p, done: done})
}

// DescribeHere returns the state of this broker's own replica of a partition, even while requests are throttled. If there is none, the answer is a
// stopped replica with the reason.
func (r *Router) DescribeHere(p id.Partition, done func(partitions.Status)) {
	q, a := &describeRequest{partition: p, done: done}, r.find(p)
	if a == nil {
		q.refuse(unknown(p))
		return
	}
	q.request, q.replica = a.next(), a.replica
	if err := a.queue.pushAlways(q); err != nil {
		q.refuse(err)
	}
}

// Leader returns the broker that leads a partition and the highest term, as far as this broker has heard; 0 for what it has not heard.
func (r *Router) Leader(p id.Partition) (id.Node, id.Term) { return r.shared.leaders.leader(p) }

func (r *Router) find(p id.Partition) *address { return r.routing.published.Load().find(p) }

func unknown(p id.Partition) error {
	return fmt.Errorf("partition %v: %w", p, partitions.ErrUnknownTopic)
}
