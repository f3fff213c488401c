package broker

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"troupe/actors"
	"troupe/cmd/troupe/terminal"
	"troupe/partitions"
	"troupe/partitions/id"
)

// catchUp is what a broker does between its start and the moment when another one may be stopped: it waits until all of its
// partitions have opened, and the replicas of every partition that it has a part in are level with their leaders, so that a majority
// stays whoever is next. It serves meanwhile. A rolling update looks at /readyz for that.
//
// Brokers that are not there are not waited for once they have had time to be found: they may be started only when this one is ready.
type catchUp struct {
	node *actors.Node
	left map[id.Partition]bool // partitions with a replica here that were not seen to be level
}

const (
	catchUpInterval = 250 * time.Millisecond
	// findTime is how long a broker that has just started may take to find the others.
	findTime = 10 * time.Second
)

// newCatchUp lists the replicas that a broker has, as far as its catalog shows.
func newCatchUp(node *actors.Node, self id.Node) *catchUp {
	l := &catchUp{node: node, left: map[id.Partition]bool{}}
	for t := range node.Router().Catalog().Topics.Values() {
		for n, a := range t.Partitions {
			if len(a.Replicas) < 2 {
				continue // it has nobody to be level with
			}
			for _, r := range a.Replicas {
				if r.Node == self {
					l.left[id.Partition{Topic: t.ID, Number: int32(n)}] = true
				}
			}
		}
	}
	return l
}

// waits asks the leaders, and says what is still waited for; "" for nothing. found: the others have had time to be found.
func (l *catchUp) waits(ctx context.Context, found bool) string {
	if left, of := l.node.Opening(); left > 0 {
		return fmt.Sprintf("still opening %d of %s on this broker: do not stop another broker yet",
			left, terminal.Plural(int64(of), "partition"))
	}
	type answer struct {
		partition id.Partition
		status    partitions.Status
	}
	answers := make(chan answer, len(l.left))
	for p := range l.left { // any order
		l.node.Router().Describe(p, func(s partitions.Status) { answers <- answer{p, s} })
	}
	absent := func(id.Node) bool { return false }
	if found {
		view := l.node.Cluster().Nodes
		absent = func(n id.Node) bool {
			return !slices.ContainsFunc(view, func(seen partitions.NodeView) bool { return seen.Node == n && seen.Alive })
		}
	}
	for range len(l.left) {
		select {
		case a := <-answers:
			assigned, _ := l.node.Router().Catalog().Assignment(a.partition)
			if caughtUp(a.status, assigned.Replicas, absent) {
				delete(l.left, a.partition)
			}
		case <-ctx.Done():
			return ctx.Err().Error()
		}
	}
	if len(l.left) == 0 {
		return ""
	}
	return fmt.Sprintf("%s on this broker not yet in sync since startup: do not stop another broker yet",
		terminal.Plural(int64(len(l.left)), "partition"))
}

// caughtUp tells whether a partition's leader has all that vote level with it, but for those whose broker is absent; or has no leader
// because too many are absent.
func caughtUp(s partitions.Status, assigned []partitions.Placed, absent func(id.Node) bool) bool {
	if !s.Ready || s.Role != partitions.RoleLeader {
		gone := 0
		for _, r := range assigned {
			if absent(r.Node) {
				gone++
			}
		}
		return 2*gone > len(assigned)
	}
	return !slices.ContainsFunc(s.Peers, func(p partitions.PeerStatus) bool {
		return !p.Learner && !(p.Active && p.State == "replicate") && !absent(p.Node)
	})
}

// reportCatchUp has /readyz say that this broker is ready as soon as it is level, and returns what ends that.
func (b *service) reportCatchUp(ctx context.Context) (end func()) {
	b.http.serving.Store(true)
	l := newCatchUp(b.node, b.directory.Identity().Node)
	if left, _ := b.node.Opening(); left == 0 && len(l.left) == 0 {
		b.http.wait("")
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var levels sync.WaitGroup
	levels.Go(func() {
		defer tellOpening(b.node, b.log, openingInterval)()
		ticker := time.NewTicker(catchUpInterval)
		defer ticker.Stop()
		for began := time.Now(); ctx.Err() == nil; {
			why := l.waits(ctx, time.Since(began) > findTime)
			if ctx.Err() != nil {
				return
			}
			b.http.wait(why)
			if why == "" {
				return
			}
			select {
			case <-ticker.C:
			case <-ctx.Done():
			}
		}
	})
	return func() {
		cancel()
		levels.Wait()
	}
}
