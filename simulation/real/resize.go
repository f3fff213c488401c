package real

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"troupe/gateway/client"
	"troupe/partitions/id"
)

const (
	// resizeGap is the time between two resizes, in which all kinds of fault are injected.
	resizeGap = 3 * time.Minute
	// resizeFaults is the number of faults after brokers have joined, and again after their drains have started.
	resizeFaults = 2
	// maxResizeImbalance is the allowed deviation from an even share of the replicas, of which there are few.
	maxResizeImbalance = 0.25
)

// Resizes is the part of a report that covers the brokers that were added and removed during the faults.
type Resizes struct {
	Joined, Removed int   // brokers
	Replicas        int64 // that the new brokers held once the cluster was balanced
	Faults          int   // injected while the cluster had additional brokers
	DuringMoves     int   // those of the faults that began during a reassignment
}

func (s *Resizes) print(line func(name, format string, arguments ...any)) {
	line("resizes", "%d brokers joined and took %d replicas, %d were removed; %d faults meanwhile, "+
		"%d of them began during a reassignment", s.Joined, s.Replicas, s.Removed, s.Faults, s.DuringMoves)
}

// checkCoverage returns an error if the cluster should have been resized, but was not. s may be nil.
func (s *Resizes) checkCoverage() error {
	if s != nil && (s.Joined == 0 || s.Replicas == 0 || s.Removed < s.Joined) {
		return fmt.Errorf("the cluster was %w: %d brokers joined and took %d replicas, and %d were removed",
			errNotInjected, s.Joined, s.Replicas, s.Removed)
	}
	return nil
}

// resize adds two brokers and removes them again, and injects faults while replicas move. The
// original brokers stay, because new clients know only their addresses.
func (r *run) resize(ctx context.Context) error {
	if err := r.removeWiped(ctx); err != nil {
		return err
	}
	added, err := r.prepareBrokers()
	if err != nil {
		return err
	}
	if err := r.joinUnderFaults(ctx, added); err != nil {
		return err
	}
	return r.leaveUnderFaults(ctx, added)
}

// removeWiped decommissions the former identities of wiped brokers, because a broker that is down
// defers balancing.
func (r *run) removeWiped(ctx context.Context) error {
	if err := r.awaitHealthy(ctx); err != nil {
		return err
	}
	for _, node := range r.wiped {
		if err := r.drain(ctx, node); err != nil {
			return err
		}
		if err := r.decommission(ctx, &broker{name: node.String(), node: node}); err != nil {
			return err
		}
	}
	r.wiped = nil
	return nil
}

func (r *run) joinUnderFaults(ctx context.Context, added []*broker) error {
	if err := r.add(ctx, added); err != nil {
		return err
	}
	report := r.report.Resizes
	report.Joined += len(added)
	r.tracef("all", "%d brokers joined", len(added))
	if err := r.disturbMoves(ctx); err != nil {
		return err
	}
	return r.until(ctx, balanceTimeout, errUneven, func(ctx context.Context, c *client.Client) string {
		if why := r.missing(ctx, c); why != "" {
			return why
		}
		cluster, err := c.DescribeCluster(ctx)
		if err != nil {
			return err.Error()
		}
		var taken int64
		for _, s := range sharesOf(cluster, r.nodes()) { // leaders are uneven while a broker is demoted
			if math.Abs(s.OffReplicas) > maxResizeImbalance {
				return fmt.Sprintf("broker %v has %d replicas (%+.1f %% from an even share)",
					s.Node, s.Replicas, 100*s.OffReplicas)
			}
			if slices.ContainsFunc(added, func(b *broker) bool { return b.node == s.Node }) {
				taken += s.Replicas
			}
		}
		report.Replicas += taken
		return ""
	})
}

// drain starts a drain. It retries, because a broker refuses until it has reconnected to the others.
func (r *run) drain(ctx context.Context, node id.Node) error {
	return r.until(ctx, settleTimeout, errNotHealthy, func(ctx context.Context, c *client.Client) string {
		if err := c.DrainNode(ctx, node, true); err != nil {
			return err.Error()
		}
		return ""
	})
}

func (r *run) leaveUnderFaults(ctx context.Context, added []*broker) error {
	if err := concurrently(added, func(b *broker) error { return r.drain(ctx, b.node) }); err != nil {
		return err
	}
	r.tracef("all", "replicas are balanced; the new brokers are draining")
	if err := r.disturbMoves(ctx); err != nil {
		return err
	}
	if err := r.remove(ctx, added); err != nil {
		return err
	}
	for _, b := range added {
		r.unmount(b)
	}
	r.report.Resizes.Removed += len(added)
	return r.awaitHealthy(ctx)
}

// disturbMoves waits briefly for a reassignment, and injects faults. It omits those that wait for a
// healthy cluster, which has no reassignments and no draining brokers.
func (r *run) disturbMoves(ctx context.Context) error {
	enabled := slices.DeleteFunc(r.available(faults), func(f *fault) bool { return f.damaging || f.name == "move" })
	wait := settleTimeout / 2
	for range resizeFaults {
		if r.until(ctx, wait, errNotInjected, r.notMoving) == nil {
			r.report.Resizes.DuringMoves++
		}
		if ctx.Err() != nil || !r.injectFault(ctx, enabled[r.random.IntN(len(enabled))]) {
			return ctx.Err() // a violation ends the context
		}
		r.report.Resizes.Faults++
		sleep(ctx, r.between(minFaultGap, maxFaultGap))
		wait = maxFaultGap
	}
	return nil
}

// notMoving returns "" if a reassignment is in progress.
func (r *run) notMoving(ctx context.Context, c *client.Client) string {
	for _, name := range r.topics()[1:] { // the catalog grows before balancing starts
		topic, err := c.DescribeTopic(ctx, name)
		if err != nil {
			return err.Error()
		}
		for _, p := range topic.Partitions {
			if p.Ready && !p.Settled {
				return ""
			}
		}
	}
	return "no reassignment is in progress"
}
