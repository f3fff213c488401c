package broker

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"troupe/actors"
	"troupe/gateway/tools/task"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// syncGate opens once this broker's leader delay is over, and every replica in the cluster has been seen
// in sync. Unlike /readyz, it excuses no broker that is down. It stays open until reset. Its methods
// belong to one goroutine; the checks run on another, because they can take seconds.
type syncGate struct {
	node *actors.Node
	http *httpServer

	why      atomic.Pointer[string] // not nil if cancel is not
	cancel   context.CancelFunc     // nil until the checks begin
	checking sync.WaitGroup
}

// syncGateInterval is the pause between two checks.
const syncGateInterval = 500 * time.Millisecond

// reason returns why the gate is closed, or "". The first call begins the checks.
func (g *syncGate) reason(ctx context.Context) string {
	if g.cancel == nil {
		ctx, g.cancel = context.WithCancel(ctx)
		g.why.Store(new("still checking that all replicas are in sync" + doNotStop))
		g.checking.Go(func() { g.await(ctx) })
	}
	return *g.why.Load()
}

// reset ends the checks, and closes the gate.
func (g *syncGate) reset() {
	if g.cancel != nil {
		g.cancel()
		g.checking.Wait()
		g.cancel = nil
	}
}

func (g *syncGate) await(ctx context.Context) {
	router := g.node.Router()
	c := &catchUp{node: g.node, self: router.Self(), strict: true, synced: map[id.Partition]id.Offset{}}
	for {
		view := router.Brokers()
		why := cmp.Or(g.http.waitReason(true), absenceReason(router.Catalog(), view), delayReason(view))
		if why == "" {
			why = c.waitReason(ctx, true)
		} else {
			clear(c.synced)
		}
		g.why.Store(&why)
		if why == "" || task.Sleep(ctx, syncGateInterval) != nil {
			return
		}
	}
}

// absenceReason returns a reason if a link is broken, or a broker with a replicated partition is down.
func absenceReason(state *catalog.State, view partitions.ClusterView) string {
	if len(view.BrokenLinks) > 0 {
		return view.BrokenLinks[0].String() + doNotStop
	}
	up := map[id.Node]bool{}
	for _, n := range view.Nodes {
		up[n.Node] = n.Alive && !n.Disconnected
	}
	for _, p := range state.Partitions() {
		a, _ := state.Assignment(p)
		for _, r := range a.Replicas {
			if len(a.Replicas) > 1 && !up[r.Node] {
				return fmt.Sprintf("broker %v is down, and has a replica of %s", r.Node, state.Name(p)) + doNotStop
			}
		}
	}
	return ""
}

// delayReason returns a reason during this broker's leader delay, and otherwise "".
func delayReason(view partitions.ClusterView) string {
	if slices.ContainsFunc(view.Nodes, func(n partitions.NodeView) bool { return n.Node == view.Self && n.Startup.Delayed }) {
		return "maintenance.leader_delay has not passed since this broker started" + doNotStop
	}
	return ""
}
