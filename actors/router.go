package actors

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"troupe/actors/internal/keys"
	"troupe/actors/planner"
	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Router passes clients' requests to the actors that serve them. Its methods never block, and any
// goroutine may call them. Every completion is called exactly once, on any goroutine, possibly
// before the method returns. Completions must not block.
type Router struct {
	shared   *shared
	routing  *routingTable
	requests *requestQueue[catalogRequest]
	view     func(ownHealth bool) partitions.ClusterView
	down     func() (down, of int)
	members  membership.Feed
	streams  atomic.Uint64 // the last number that NewStream returned
	// creations has the requests that wait for a coordinator topic, by topic ID.
	creations [catalog.FirstUserTopic]topicCreation
	acks      pendingAcks
	// clientReports is set by ServeClientReports.
	clientReports atomic.Pointer[func(query []byte) ([]byte, error)]
}

// Catalog returns the newest state by which this broker routes. It is immutable.
func (r *Router) Catalog() *catalog.State { return r.routing.published.Load().state }

// Cluster describes the cluster as this broker sees it.
func (r *Router) Cluster() partitions.ClusterView { return r.view(true) }

// Brokers is Cluster without this broker's problems and usage. It visits no partitions.
func (r *Router) Brokers() partitions.ClusterView { return r.view(false) }

// Down returns how many brokers of the cluster are down, as seen from here, and how many there are.
func (r *Router) Down() (down, of int) { return r.down() }

// Now reads the broker's clocks. If its wall clock is far off, the time is that of the other brokers.
func (r *Router) Now() partitions.Moment { return r.shared.clocks.forClients() }

// After calls f once after d, on any goroutine. f must not block.
func (r *Router) After(d time.Duration, f func()) { r.shared.seams.Clock.After(d, f) }

// NewStream returns a number for partitions.StreamID that it has not returned before.
func (r *Router) NewStream() uint64 { return r.streams.Add(1) }

// CreateTopic proposes a topic, and sets At. Without placements, the planner places its partitions,
// based on this broker's view of the cluster. It completes when this broker routes to the
// partitions, each local one has opened or reports a problem in its status, and all have leaders or
// have had time to elect them.
//
// Errors: partitions.ErrDiskFull, catalog.ErrTopicExists (with the existing topic), ErrInvalidName,
// ErrInvalidPartitions, ErrInvalidSetting, ErrTooFewNodes, and those of a produce to the catalog's
// partition.
func (r *Router) CreateTopic(c catalog.CreateTopic, done func(*catalog.Topic, error)) {
	if err := c.Validate(); err != nil {
		done(nil, err)
		return
	}
	var existing *catalog.Topic
	r.place(func(state *catalog.State) ([][]id.Node, error) {
		existing = state.Topic(c.Name)
		return r.PlaceTopic(state, c)
	}, func(placements [][]id.Node, err error) {
		switch {
		case errors.Is(err, catalog.ErrTopicExists):
			done(existing, err)
		case err != nil:
			done(nil, err)
		default:
			c.Placements, c.At = placements, r.Now().Time
			r.ProposeTopic(c, "topic created", done)
		}
	})
}

// AddPartitions proposes more partitions for a topic. It places them and completes as CreateTopic
// does.
//
// Errors: those of CreateTopic that do not concern the name, partitions.ErrUnknownTopic, and
// catalog.ErrInvalidPartitions if the count is below the current one.
func (r *Router) AddPartitions(c catalog.AddPartitions, done func(*catalog.Topic, error)) {
	r.place(func(state *catalog.State) ([][]id.Node, error) {
		return r.PlacePartitions(state, c)
	}, func(placements [][]id.Node, err error) {
		if err != nil {
			done(nil, err)
			return
		}
		c.Placements = placements
		r.ProposeTopic(c, "partitions added", done)
	})
}

// PlannerInput returns what the planner needs to place replicas, as seen from here.
func (r *Router) PlannerInput(state *catalog.State) *planner.Input {
	return &planner.Input{
		State: state, View: r.members.View(), Linked: r.shared.reachable, Disks: r.shared.disks(state),
		Usage: r.shared.capacities.disks.Load(),
	}
}

// AlterTopic proposes new settings for a topic. It completes when this broker knows them and has
// sent them to its partitions. For an index by key, it also waits for their leaders.
//
// Errors: partitions.ErrUnknownTopic, catalog.ErrInvalidName for an internal topic,
// catalog.ErrInvalidSetting, and those of a produce to the catalog's partition.
func (r *Router) AlterTopic(c catalog.AlterTopic, done func(*catalog.Topic, error)) {
	if err := c.Validate(); err != nil {
		done(nil, err)
		return
	}
	r.Propose(c, func(result catalog.Result) {
		t := result.Topic
		r.shared.log.Info("topic altered", "topic", string(t.Name), "id", t.ID.String(), "settings", t.Settings)
	}, func(t *catalog.Topic, err error) {
		if _, set := c.Set[catalog.KeyIndex]; err == nil && set && t.Indexed() && len(t.Partitions) > 1 {
			keys.AwaitLeaders(r, t, func(err error) { done(t, err) })
		} else {
			done(t, err)
		}
	})
}

// InitProducer returns a new producer id, with epoch 0. No id is ever returned twice.
func (r *Router) InitProducer(done func(id.Producer, int16, error)) {
	r.submitToCatalog(&initProducerRequest{done: done})
}

func (r *Router) submitToCatalog(o catalogRequest) {
	if err := r.shared.fence.check(o); err != nil {
		o.reject(err)
	} else if err := r.requests.push(o); err != nil {
		o.reject(err)
	}
}

// Produce appends a batch to a partition.
func (r *Router) Produce(p id.Partition, q partitions.Produce, done func(partitions.ProduceAnswer)) {
	r.produce(p, q, nil, done)
}

func (r *Router) produce(p id.Partition, q partitions.Produce, g guard, done func(partitions.ProduceAnswer)) {
	if err := r.shared.fence.err(); err != nil {
		(&produceRequest{Produce: q, done: done}).reject(err)
		return
	}
	a := r.find(p)
	if a.leading() && a.route.order.idle() {
		q.Request = a.next()
		a.submit(&produceRequest{Produce: q, done: done})
		return
	}
	w := &routedRequest{router: r, partition: p, guard: g}
	w.send(&produceRequest{Produce: q, done: done})
}

// Fetch reads from a partition. Calling stop ends the wait of a parked fetch. stop may be called at any time, more than once.
func (r *Router) Fetch(p id.Partition, q partitions.Fetch, done func(partitions.FetchAnswer)) (stop func()) {
	a := r.find(p)
	if q.Follower && a.following() {
		return r.fetchFromFollower(a, q, done)
	}
	q.Follower = false
	if !a.leading() {
		return r.send(p, &fetchRequest{Fetch: q, done: done})
	}
	q.Request = a.next()
	a.submit(&fetchRequest{Fetch: q, done: done})
	var once atomic.Bool
	return func() {
		if !once.Swap(true) {
			_ = a.queue.pushAlways(giveUp{of: q.Request}) // a closed queue has rejected the fetch too
		}
	}
}

// Describe returns the status of a partition as its leader sees it. If no broker is available, the
// status is that of a stopped replica, with the reason.
func (r *Router) Describe(p id.Partition, done func(partitions.Status)) {
	r.send(p, &describeRequest{partition: p, done: done})
}

// DescribeHere returns the status of this broker's replica of a partition, even while requests are
// throttled. If there is none, the status is that of a stopped replica, with the reason.
func (r *Router) DescribeHere(p id.Partition, done func(partitions.Status)) {
	q, a := &describeRequest{partition: p, done: done}, r.find(p)
	if a == nil {
		q.reject(unknown(p))
		return
	}
	q.request, q.replica = a.next(), a.replica
	if err := a.queue.pushAlways(q); err != nil {
		q.reject(err)
	}
}

// Leader returns a partition's leader and highest term as known to this broker. Each is 0 if it is
// unknown.
func (r *Router) Leader(p id.Partition) (id.Node, id.Term) { return r.shared.leaders.leader(p) }

func (r *Router) find(p id.Partition) *address { return r.routing.published.Load().find(p) }

func unknown(p id.Partition) error {
	return fmt.Errorf("partition %v: %w", p, partitions.ErrUnknownTopic)
}
