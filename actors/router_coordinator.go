package actors

import (
	"errors"
	"fmt"
	"sync"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// send routes a request to its coordinator, and creates the coordinators' topic if the request
// needs it. Calling giveUp ends the wait of a parked request.
func (k *coordinatorKind[Q, A]) send(r *Router, req Q, done func(A)) (giveUp func()) {
	return k.sendGuarded(r, req, nil, done)
}

func (k *coordinatorKind[Q, A]) sendGuarded(r *Router, req Q, g guard, done func(A)) (giveUp func()) {
	deadline := r.Now().Elapsed + k.maxWait(req, &r.shared.limits)
	q := &coordinatorCall[Q, A]{kind: k, req: req, deadline: deadline, done: done}
	w := &routedRequest{router: r, partition: req.At(), guard: g}
	creation := &r.creations[k.topic]
	switch state := r.Catalog(); {
	case k.fenced(req) && r.shared.fence.err() != nil:
		q.reject(r.shared.fence.err())
	case state.Topics.At(k.topic) != nil:
		// An ordered request must not overtake those that still wait for the creation to complete.
		if !k.ordered(req) || !creation.queueIfCreating(r, q, w) {
			w.send(q)
		}
	case state.Cluster == 0:
		q.reject(errNotLoaded)
	case k.createsTopic(req):
		creation.await(r, q, w)
	default:
		r.Refresh(func(err error) {
			switch {
			case err != nil:
				q.reject(err)
			case r.Catalog().Topics.At(k.topic) != nil:
				w.send(q)
			default:
				q.respond(k.responseWithoutTopic(req))
			}
		})
	}
	return w.endWait
}

// topicCreation holds the requests that wait for a coordinator topic. Thousands may arrive
// together, so only the first one proposes the topic.
type topicCreation struct {
	mu sync.Mutex
	// waiting is in order of arrival.
	waiting []waitingRequest
	// creating is set from the first request until the last one that waited has been sent on.
	creating bool
}

// waitingRequest is a request that waits for the topic, and the route that it takes then.
type waitingRequest struct {
	request coordinatorRequest
	route   *routedRequest
}

// await sends a request on when this broker routes to the topic.
func (t *topicCreation) await(r *Router, q coordinatorRequest, w *routedRequest) {
	t.mu.Lock()
	first := !t.creating
	t.creating = true
	t.queueAndUnlock(r, q, w)
	if first {
		t.create(r, q.topic())
	}
}

// queueIfCreating is await while the topic is being created, and otherwise returns false.
func (t *topicCreation) queueIfCreating(r *Router, q coordinatorRequest, w *routedRequest) bool {
	t.mu.Lock()
	if !t.creating {
		t.mu.Unlock()
		return false
	}
	t.queueAndUnlock(r, q, w)
	return true
}

func (t *topicCreation) queueAndUnlock(r *Router, q coordinatorRequest, w *routedRequest) {
	limit := r.shared.limits.Requests
	full := len(t.waiting) == limit
	if !full {
		t.waiting = append(t.waiting, waitingRequest{q, w})
	}
	t.mu.Unlock()
	if full {
		q.reject(fmt.Errorf("%d requests are already waiting for the %s: %w",
			limit, q.topic().topicTitle, partitions.ErrThrottled))
	}
}

func (t *topicCreation) create(r *Router, row *coordinatorTopic) {
	r.place(func(state *catalog.State) ([][]id.Node, error) {
		if state.Topics.At(row.topic) != nil {
			return nil, nil
		}
		if err := r.shared.space.err(); err != nil {
			return nil, err
		}
		return r.PlannerInput(state).Place(row.name, row.topic, 0, row.partitions, 0)
	}, func(placements [][]id.Node, err error) {
		if placements == nil { // it failed, or another broker has created the topic
			t.created(row, err)
			return
		}
		t.propose(r, row, placements)
	})
}

func (t *topicCreation) propose(r *Router, row *coordinatorTopic, placements [][]id.Node) {
	var settings map[string]string
	if row.settingsFor != nil {
		settings = row.settingsFor(&r.shared.limits)
	}
	r.submitToCatalog(&createRequest{
		command: catalog.CreateInternal{
			Topic: row.topic, Name: row.name, Partitions: row.partitions, Settings: settings,
			Placements: placements, At: r.Now().Time,
		},
		logMessage: row.topicTitle + " created",
		done:       func(_ *catalog.Topic, err error) { t.created(row, err) },
	})
}

// created sends or rejects the waiting requests. None of them has taken effect, even if the outcome
// of the creation is unknown.
func (t *topicCreation) created(row *coordinatorTopic, err error) {
	if errors.Is(err, partitions.ErrOutcomeUnknown) {
		err = fmt.Errorf("%w: %v", partitions.ErrNotReady, err)
	}
	if err != nil {
		err = fmt.Errorf("cannot create the %s: %w", row.topicTitle, err)
	}
	for waiting := t.take(); len(waiting) > 0; waiting = t.take() {
		for _, w := range waiting {
			if err != nil {
				w.request.reject(err)
			} else {
				w.route.send(w.request)
			}
		}
	}
}

// take returns the waiting requests. If there are none, the creation is over.
func (t *topicCreation) take() []waitingRequest {
	t.mu.Lock()
	defer t.mu.Unlock()
	waiting := t.waiting
	t.waiting, t.creating = nil, len(waiting) > 0
	return waiting
}
