package actors

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
)

// groupsSettings are those of the topic that groups live in. What a group is stands in checkpoints, so its log need hold no more than what
// a restart, or a replica that was away for a little, is to find there. The largest batch is that of a group that is as large as it may be.
var groupsSettings = map[string]string{"max.message.bytes": "4194304", "retention.bytes": "16777216"}

// Coordinate asks the coordinator of a group: the broker that leads the group's partition. The topic of these partitions is created for the
// first group there is. The function it returns ends the wait of one that waits there for others; it may be called at any time, repeatedly.
//
// An answer's error is one of package groups, or of those of a produce; catalog.ErrLevel where brokers of the cluster do not know groups yet.
func (r *Router) Coordinate(q groups.Request, done func(groups.Answer)) (giveUp func()) {
	g := &groupRequest{asked: q, parked: r.Now().Elapsed + r.shared.limits.parks(q), done: done}
	w := &routedRequest{router: r, partition: q.At()}
	switch state := r.Catalog(); {
	case g.commits() && r.shared.fence.err() != nil:
		g.refuse(r.shared.fence.err())
	case state.Topics.At(groups.TopicID) != nil:
		// A commit must not overtake those that still wait for the topic's creation to complete.
		if !g.commits() || !r.groups.queueIfCreating(r, g, w) {
			w.send(g)
		}
	case state.Cluster == 0:
		g.refuse(fmt.Errorf("the catalog is not loaded yet: %w", partitions.ErrNotReady))
	case state.Level < catalog.Groups:
		g.refuse(fmt.Errorf("consumer groups need feature level %d, but the cluster is at %d; "+
			"run `troupe cluster status` to see what blocks the upgrade: %w",
			catalog.Groups, state.Level, catalog.ErrLevel))
	case begins(q):
		r.groups.await(r, g, w)
	default:
		r.Refresh(func(err error) {
			switch {
			case err != nil:
				g.refuse(err)
			case r.Catalog().Topics.At(groups.TopicID) != nil:
				w.send(g)
			default:
				g.answer(ofNoGroup(q))
			}
		})
	}
	return w.endWait
}

// parks is how long a request may be kept waiting by its coordinator.
func (l Limits) parks(q groups.Request) time.Duration {
	switch q := q.(type) {
	case *groups.ClassicJoin, *groups.ClassicSync:
		return l.JoinWait
	case *groups.Beat:
		return min(time.Duration(q.Wait)*time.Millisecond, l.JoinWait)
	}
	return 0
}

// begins tells whether a group may begin with a request.
func begins(q groups.Request) bool {
	switch q.(type) {
	case *groups.ClassicJoin, *groups.Beat, *groups.CommitOffsets:
		return true
	}
	return false
}

// ofNoGroup answers what does not begin a group while there has never been one.
func ofNoGroup(q groups.Request) groups.Answer {
	switch q.(type) {
	case *groups.List, *groups.FetchOffsets:
		return q.Refuse(nil)
	case *groups.ClassicSync, *groups.ClassicBeat:
		return q.Refuse(groups.ErrUnknownMember)
	}
	return q.Refuse(fmt.Errorf("no consumer groups exist yet: %w", groups.ErrUnknownGroup))
}

// groupsTopic gathers the requests that wait for the topic that groups live in. It is proposed for the first of them: there may be a thousand that
// begin at the same time.
type groupsTopic struct {
	mu      sync.Mutex
	waiting []waitingGroupRequest // in the order they came
	// creating is set from the first request until the last one that waited has been sent on.
	creating bool
}

// waitingGroupRequest is a request that waits for the topic, and the route that it takes then.
type waitingGroupRequest struct {
	request *groupRequest
	route   *routedRequest
}

// await sends a request on when this broker routes to the topic.
func (t *groupsTopic) await(r *Router, g *groupRequest, w *routedRequest) {
	t.mu.Lock()
	first := !t.creating
	t.creating = true
	t.queueAndUnlock(r, g, w)
	if first {
		t.create(r)
	}
}

// queueIfCreating is await while the topic is being created, and otherwise returns false.
func (t *groupsTopic) queueIfCreating(r *Router, g *groupRequest, w *routedRequest) bool {
	t.mu.Lock()
	if !t.creating {
		t.mu.Unlock()
		return false
	}
	t.queueAndUnlock(r, g, w)
	return true
}

func (t *groupsTopic) queueAndUnlock(r *Router, g *groupRequest, w *routedRequest) {
	limit := r.shared.limits.Requests
	full := len(t.waiting) == limit
	if !full {
		t.waiting = append(t.waiting, waitingGroupRequest{g, w})
	}
	t.mu.Unlock()
	if full {
		g.refuse(fmt.Errorf("%d requests are already waiting for the consumer offsets topic: %w",
			limit, partitions.ErrThrottled))
	}
}

func (t *groupsTopic) create(r *Router) {
	state := r.Catalog()
	placements, err := r.plannerInput(state).Place(groups.TopicName, groups.TopicID, 0, groups.Partitions, 0)
	if err == nil {
		err = r.shared.space.err()
	}
	if err != nil {
		t.created(err)
		return
	}
	r.askCatalog(&createOrder{
		command: catalog.CreateInternal{
			Topic: groups.TopicID, Name: groups.TopicName, Partitions: groups.Partitions, Settings: groupsSettings, Placements: placements, At: r.Now().Time,
		},
		what: "consumer offsets topic created",
		done: func(_ *catalog.Topic, err error) { t.created(err) },
	})
}

// created lets all of them go on. Nothing that they ask was done yet, whatever became of the topic.
func (t *groupsTopic) created(err error) {
	if errors.Is(err, partitions.ErrOutcomeUnknown) {
		err = fmt.Errorf("%w: %v", partitions.ErrNotReady, err)
	}
	if err != nil {
		err = fmt.Errorf("cannot create the consumer offsets topic: %w", err)
	}
	for waiting := t.take(); len(waiting) > 0; waiting = t.take() {
		for _, w := range waiting {
			if err != nil {
				w.request.refuse(err)
			} else {
				w.route.send(w.request)
			}
		}
	}
}

// take returns the waiting requests. If there are none, the creation is over.
func (t *groupsTopic) take() []waitingGroupRequest {
	t.mu.Lock()
	defer t.mu.Unlock()
	waiting := t.waiting
	t.waiting, t.creating = nil, len(waiting) > 0
	return waiting
}
