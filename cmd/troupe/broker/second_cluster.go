package broker

import (
	"context"
	"fmt"
	"strings"
	"time"

	"troupe/actors"
	"troupe/membership"
	"troupe/wal/directory"
)

// A broker without --join that finds an empty data directory starts a cluster. If its disk is merely
// not mounted, that is a second cluster at the address of a member of the first. So a new cluster is
// on probation: if another cluster reports a missing broker at its address (missing_brokers.go), it is
// fenced. Probation applies only at the address of the first start, and ends when a second broker
// joins or after probationTime. No other cluster can fence a broker outside its probation.
const (
	probationTime = 24 * time.Hour
	// firstStartWait is how long a new cluster listens for a notice before it serves clients.
	firstStartWait = 3 * missingInterval
)

// probation records where and when a broker started a cluster alone.
type probation struct {
	gossip string
	since  time.Time
}

// String returns the text of the directory.Founded marker.
func (p probation) String() string { return p.gossip + " " + p.since.UTC().Format(time.RFC3339) }

// parseProbation reads the directory.Founded marker. Invalid text gives a probation that has ended.
func parseProbation(text string) probation {
	gossip, since, _ := strings.Cut(text, " ")
	at, _ := time.Parse(time.RFC3339, since)
	return probation{gossip: gossip, since: at}
}

// applies reports whether a cluster that has ever had this many brokers can be fenced.
func (p probation) applies(gossip string, brokers int, now time.Time) bool {
	return gossip == p.gossip && brokers <= 1 && now.Sub(p.since) < probationTime
}

// loadProbation returns the broker's probation, which begins now if it is founding a cluster alone.
// It restores the fence of an earlier start, unless --new-cluster lifts it.
func (b *service) loadProbation(node *actors.Node, founding bool) (probation, error) {
	if b.config.Cluster.New {
		if err := b.directory.ClearMarker(directory.Founded); err != nil {
			return probation{}, err
		}
		return probation{}, b.directory.ClearMarker(directory.Fenced)
	}
	// A port that the kernel chose can match a missing broker's only by chance.
	if founding && b.config.Cluster.Expect <= 1 && !strings.HasSuffix(b.config.Gossip.Address, ":0") {
		p := probation{gossip: b.cluster.Gossip(), since: time.Now()}
		return p, b.directory.SetMarker(directory.Founded, p.String())
	}
	reason, fenced, err := b.directory.Marker(directory.Fenced)
	if err != nil {
		return probation{}, err
	}
	if fenced {
		b.fence(node, reason)
	}
	text, _, err := b.directory.Marker(directory.Founded)
	return parseProbation(text), err
}

// noteMissingBroker hands a notice to watchProbation. The sender repeats it, so it may be dropped.
func (b *service) noteMissingBroker(m membership.MissingBroker) {
	select {
	case b.missingNotices <- m:
	default:
	}
}

// watchProbation fences the broker at the first notice during its probation. It returns when the
// broker may serve clients, and keeps watching in the background.
func (b *service) watchProbation(ctx context.Context, p probation) {
	applies := func() bool {
		return p.applies(b.cluster.Gossip(), len(b.node.Router().Catalog().Nodes), time.Now())
	}
	if !applies() || b.node.Fenced() != "" {
		return
	}
	done := make(chan struct{})
	b.housekeeping.Go(func() {
		defer close(done)
		select {
		case m := <-b.missingNotices:
			if applies() {
				b.fenceFor(m)
			}
		case <-b.housekeepingDone:
		}
	})
	select {
	case <-done:
	case <-ctx.Done():
	case <-time.After(firstStartWait - max(0, time.Since(p.since))):
	}
}

// fenceFor fences the broker durably.
func (b *service) fenceFor(m membership.MissingBroker) {
	member := "a broker"
	if m.Node != 0 {
		member = "broker " + m.Node.String()
	}
	reason := fmt.Sprintf("this broker's address %s previously belonged to %s of cluster %v, which is still running "+
		"(it has a broker at %s)",
		b.cluster.Gossip(), member, m.Cluster, m.From)
	b.fence(b.node, reason)
	if err := b.directory.SetMarker(directory.Fenced, reason); err != nil {
		b.log.Error("cannot save this broker's fenced state; if the broker restarts, it will accept writes until the "+
			"original cluster fences it again", "reason", err)
	}
}

// fence rejects writes, and closes the Kafka, registry and REST listeners. Their clients cannot tell
// clusters apart, and would take this one's lack of users, topics and schemas as final.
func (b *service) fence(node *actors.Node, reason string) {
	const problem = "this broker started a second cluster on an empty data directory and rejects writes"
	next := fmt.Sprintf("its Kafka and schema registry ports are closed. Save any records that it has "+
		"acknowledged, with `troupe consume` and --secret-file instead of a login. Then stop the "+
		"broker, move %s aside, and mount the original disk. If that disk is lost, start with an empty directory and "+
		"%s. If you meant to create a new cluster, just restart with %s",
		b.config.Data.Directory, b.named("join"), b.named("new-cluster"))
	node.Fence(problem + ": " + reason + "; " + next)
	b.signalFence()
	b.log.Error(problem, "reason", reason, "next", next)
}
