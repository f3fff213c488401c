package broker

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const (
	probeInterval = 500 * time.Millisecond
	// fallbackRounds is how many probeIntervals a broker waits before it becomes the fallback. That
	// outlasts the time between two reports of a ready broker.
	fallbackRounds = 5
)

// probeState is what the probes know of a broker whose listeners are open. It is immutable.
type probeState struct {
	unusable string // why it cannot serve clients, apart from httpServer.faults
	cutOff   string // unusable, if the broker was not isolated at some time since its start
	outvoted string // unusable, if brokers of an earlier release are running
	unsynced string // see syncGate
	pod      string // why the pod is unready even if it can serve clients
}

// reportProbes keeps the probeState and the readiness that other brokers see up to date. The returned
// function stops that.
func (b *service) reportProbes(ctx context.Context) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	var reporting sync.WaitGroup
	reporting.Go(func() {
		ticker := time.NewTicker(probeInterval)
		defer ticker.Stop()
		p := prober{http: b.http, members: b.cluster, gate: syncGate{node: b.node, http: b.http}}
		defer p.gate.reset()
		for ctx.Err() == nil {
			b.http.probes.Store(p.next(ctx))
			select {
			case <-ticker.C:
			case <-ctx.Done():
			}
		}
	})
	return func() {
		cancel()
		reporting.Wait()
		b.http.probes.Store(nil)
		b.node.SetReadiness(partitions.Unready)
	}
}

// prober computes one probeState after another.
//
// Kubernetes uses a pod's one readiness both to route new clients and to decide whether the next pod
// may stop. So a pod is ready only if both hold. If that leaves no pod ready, one that can serve clients
// becomes the fallback, and reports ready too. That stops no broker: the other unready pods exhaust the
// disruption budget, and a rolling update, which begins at the highest ordinal, waits for them.
type prober struct {
	http    *httpServer
	members membership.Feed
	gate    syncGate
	joined  bool // it was not isolated in some round
	chosen  int  // consecutive rounds in which isFallback held
}

func (p *prober) next(ctx context.Context) *probeState {
	node := p.http.node.Load()
	state, view := node.Router().Catalog(), node.Router().Brokers()
	leader, _ := node.Router().Leader(catalog.Partition())
	gossip := p.members.View()
	s := &probeState{unusable: isolatedReason(state, view, gossip, leader)}
	if s.unusable != "" {
		s.outvoted = olderPeersReason(gossip)
		s.unusable = cmp.Or(s.outvoted, s.unusable)
		p.gate.reset() // its replicas are falling behind
	} else {
		s.unsynced = p.gate.reason(ctx)
	}
	if p.joined = p.joined || s.unusable == ""; p.joined {
		s.cutOff = s.unusable
	}
	s.pod = cmp.Or(p.http.waitReason(true), s.unsynced)

	own := partitions.Unready
	switch {
	case s.unusable != "" || len(p.http.faults(true)) > 0:
	case s.pod == "":
		own = partitions.FullyReady
	case !slices.ContainsFunc(view.Nodes, func(n partitions.NodeView) bool { return n.CutOff }): // that one may be ready
		own = partitions.ReadyAsFallback
	}
	node.SetReadiness(own)

	if p.chosen++; own != partitions.ReadyAsFallback || !isFallback(state, view) {
		p.chosen = 0
	}
	if p.chosen >= fallbackRounds {
		s.pod = ""
	}
	return s
}

// isolatedReason returns a reason if this broker reaches neither a majority of the brokers nor the
// catalog's leader, and otherwise "".
func isolatedReason(state *catalog.State, view partitions.ClusterView, gossip *membership.View, leader id.Node) string {
	// A broker of an earlier release counts as alive until it has been silent for a while.
	reaches := func(n id.Node) bool { return isAlive(view.Nodes, n) && checkVersion(gossip, n) == nil }
	members, reached := 0, 0
	for n, node := range state.Nodes {
		if node.State != catalog.Gone {
			members++
			if reaches(n) {
				reached++
			}
		}
	}
	if 2*reached > members || reaches(leader) {
		return ""
	}
	return fmt.Sprintf("this broker reaches only %d of %d brokers, including itself: start the others, or check "+
		"the network", reached, members)
}

// isFallback reports whether no other broker is ready, and none with a lower ordinal can be the fallback.
func isFallback(state *catalog.State, view partitions.ClusterView) bool {
	return !slices.ContainsFunc(view.Nodes, func(n partitions.NodeView) bool {
		r, lower := n.Startup.Readiness, hasLowerOrdinal(state, n.Node, view.Self)
		return n.Node != view.Self && n.Alive && (r == partitions.FullyReady || r == partitions.ReadyAsFallback && lower)
	})
}

// hasLowerOrdinal compares the hosts of two brokers. Those of a StatefulSet's pods differ only in the ordinal.
func hasLowerOrdinal(state *catalog.State, a, b id.Node) bool {
	host := func(n id.Node) string {
		if node := state.Nodes[n]; node != nil {
			return node.Kafka.Host
		}
		return ""
	}
	return cmp.Or(cmp.Compare(len(host(a)), len(host(b))), cmp.Compare(host(a), host(b)), cmp.Compare(a, b)) < 0
}
