package broker

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"troupe/membership"
	"troupe/partitions/id"
	"troupe/wal/directory"
)

// A broker whose logs have grown reserves more incarnation numbers, on disk first, and announces the
// highest one to its peers. A copy of its data directory that was taken earlier starts at or below
// that number, and the peers reject it. The original always starts above it.
const (
	// reserveStep is large so that a copy does not catch up by being started repeatedly in isolation.
	reserveStep = 1000
	// reserveInterval is the min time between two reservations. After reserveBurst of them, a broker
	// makes one per housekeepingInterval, because each costs two fsyncs.
	reserveInterval = 100 * time.Millisecond
	reserveBurst    = 10
	// lastReserveTime limits the wait for the reservation at shutdown, because the disk may hang.
	lastReserveTime = 2 * time.Second
)

// peerReservations holds the newest reservation of each peer. It is safe for concurrent use.
type peerReservations struct {
	mu      sync.Mutex
	byNode  map[id.Node]directory.PeerStart
	unsaved bool
}

func newPeerReservations(stored []directory.PeerStart) *peerReservations {
	p := &peerReservations{byNode: map[id.Node]directory.PeerStart{}}
	for _, r := range stored {
		p.byNode[r.Node] = r
	}
	return p
}

// record keeps a reservation, unless a higher one is known.
func (p *peerReservations) record(r membership.Reservation) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r.Reserved > p.byNode[r.Node].Incarnation {
		p.byNode[r.Node], p.unsaved = directory.PeerStart{Node: r.Node, Incarnation: r.Reserved, Nonce: r.Nonce}, true
	}
}

// check returns an error if an instance of a peer runs on a directory older than its reservation.
func (p *peerReservations) check(node id.Node, incarnation, nonce uint64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r := p.byNode[node]; incarnation <= r.Incarnation && nonce != r.Nonce {
		return fmt.Errorf("broker %v started on an outdated copy of its data directory "+
			"(the copy has incarnation %d, but the cluster has already seen incarnation %d)",
			node, incarnation, r.Incarnation)
	}
	return nil
}

// save stores the reservations if they have changed.
func (p *peerReservations) save(store func([]directory.PeerStart) error) error {
	p.mu.Lock()
	var all []directory.PeerStart
	if p.unsaved {
		for _, node := range slices.Sorted(maps.Keys(p.byNode)) {
			all = append(all, p.byNode[node])
		}
	}
	p.unsaved = false
	p.mu.Unlock()
	if all == nil {
		return nil
	}
	err := store(all)
	if err != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.unsaved = true
	}
	return err
}

// loadReservations reads the peers' reservations. A broker can run without them.
func (b *service) loadReservations() {
	stored, err := b.directory.Reservations()
	if err != nil {
		b.log.Warn("cannot read the saved incarnation numbers of the other brokers; until they reconnect, an "+
			"outdated data directory on one of them may go undetected", "reason", err)
	}
	b.reservations = newPeerReservations(stored)
}

// reserver makes this broker's reservations. One goroutine uses it.
type reserver struct {
	*service
	reserved uint64 // 0 until this instance has made a reservation
	written  uint64 // the number of group commits that reserved covers
}

// mayReserve reports whether a peer has accepted this instance and none has rejected it. Any other
// instance may be a copy, which must not overtake the original.
func (b *service) mayReserve() bool { return b.linked.Load() && !b.disowned.Load() }

// reserve makes and announces a reservation if one is due, and reports whether it tried to.
func (r *reserver) reserve() bool {
	written := r.http.metrics.Actors.Written()
	loaded := r.node.Router().Catalog().Cluster != 0 // until then, a release without reservations may return
	if r.reserved != 0 && written == r.written || !r.mayReserve() || !loaded {
		return false
	}
	reserved, err := r.directory.Reserve(reserveStep)
	if err != nil {
		r.log.Debug("cannot reserve incarnation numbers", "reason", err)
		return true
	}
	r.reserved, r.written = reserved, written
	r.cluster.AnnounceReservation(reserved)
	return true
}

// sync repeats the announcement, for peers that missed it, and saves the peers' reservations.
func (r *reserver) sync() {
	if r.reserved != 0 {
		r.cluster.AnnounceReservation(r.reserved)
	}
	if err := r.reservations.save(r.directory.SetReservations); err != nil {
		r.log.Debug("cannot save the incarnation numbers that peers have reserved", "reason", err)
	}
}

func (r *reserver) run(ctx context.Context) {
	fast, slow := time.NewTicker(reserveInterval), time.NewTicker(housekeepingInterval)
	defer fast.Stop()
	defer slow.Stop()
	for budget := reserveBurst; ; {
		select {
		case <-fast.C:
			if budget > 0 && r.reserve() {
				budget--
			}
		case <-slow.C:
			budget = min(budget+1, reserveBurst)
			r.sync()
		case <-ctx.Done():
			r.reserve()
			r.sync()
			return
		}
	}
}

// startReserving starts a reserver. Call stop after the last write and before gossip ends.
func (b *service) startReserving() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		(&reserver{service: b}).run(ctx)
	}()
	return func() {
		cancel()
		select {
		case <-done:
		case <-time.After(lastReserveTime):
		}
	}
}
