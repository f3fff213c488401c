package real

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const (
	// grown is the cluster's largest size.
	grown = 5
	// maxImbalance is the allowed deviation from an even share, as a fraction.
	maxImbalance = 0.1
	// balanceTimeout limits how long replicas and leaders may take to be balanced.
	balanceTimeout = 3 * time.Minute
)

// Grow runs three brokers under load, adds two, and decommissions two of the five, including the
// catalog's leader. No record may be lost or duplicated, and replicas and leaders must be balanced
// after each change, in total and for each topic. The changes take as long as they need.
// Config.Length is the duration of the quiet stages before, between and after them, which show by
// comparison what the changes cost.
func Grow(ctx context.Context, c Config) (*Report, error) {
	s := shape{replayFlags: "--growth", places: grown, partitions: 60, rate: 2000, filling: 2000, compacted: true}
	return c.run(ctx, s, (*run).grow)
}

// errUneven means that a broker still has too many or too few replicas or leaders after the
// timeout.
var errUneven = errors.New("not balanced")

// grow runs the stages of Grow.
func (r *run) grow(ctx context.Context) {
	r.runStages(ctx, []stagePlan{
		{"3 brokers", (*run).wait},
		{"3 to 5", (*run).join},
		{"5 brokers", (*run).wait},
		{"5 to 3", (*run).shrink},
		{"3 again", (*run).wait},
	})
}

// wait is a quiet stage.
func (r *run) wait(ctx context.Context) error {
	sleep(ctx, r.config.Length)
	return nil
}

// join grows the cluster, and waits until it is balanced.
func (r *run) join(ctx context.Context) error {
	added, err := r.prepareBrokers()
	if err != nil {
		return err
	}
	if err := r.add(ctx, added); err != nil {
		return err
	}
	return r.awaitEven(ctx)
}

// prepareBrokers prepares a broker with an empty directory at each unused site.
func (r *run) prepareBrokers() ([]*broker, error) {
	var added []*broker
	for i := len(r.brokers); i < r.shape.places; i++ {
		b, err := r.broker(i, fmt.Sprintf("broker-%d", i+1))
		if err != nil {
			return added, err
		}
		added = append(added, b)
	}
	return added, nil
}

// add starts new brokers, with only the addresses to join.
func (r *run) add(ctx context.Context, added []*broker) error {
	seeds := r.seeds(nil)
	r.setMembers(slices.Concat(r.brokers, added), nil)
	return concurrently(added, func(b *broker) error { return b.start(ctx, "--join", seeds) })
}

// shrink returns the cluster to its initial size, and waits until it is balanced.
func (r *run) shrink(ctx context.Context) error {
	leaving, err := r.drawLeaving(ctx, grown-brokers)
	if err != nil {
		return err
	}
	if err := r.remove(ctx, leaving); err != nil {
		return err
	}
	return r.awaitEven(ctx)
}

// remove decommissions brokers as an operator would, and then stops them.
func (r *run) remove(ctx context.Context, leaving []*broker) error {
	if err := concurrently(leaving, func(b *broker) error { return r.decommission(ctx, b) }); err != nil {
		return err
	}
	staying := slices.DeleteFunc(slices.Clone(r.brokers), func(b *broker) bool { return slices.Contains(leaving, b) })
	r.setMembers(staying, leaving)
	return concurrently(leaving, (*broker).stop)
}

// drawLeaving draws n brokers, including the catalog's leader.
func (r *run) drawLeaving(ctx context.Context, n int) ([]*broker, error) {
	c, err := r.client()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	topic, err := c.DescribeTopic(ctx, string(catalog.Name))
	if err != nil {
		return nil, err
	}
	all := slices.Clone(r.brokers)
	r.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	if at := slices.IndexFunc(all, func(b *broker) bool { return b.node == topic.Partitions[0].Leader }); at > 0 {
		all[0], all[at] = all[at], all[0]
	}
	return all[:n], nil
}

// decommission runs the decommission command and waits for it to finish.
func (r *run) decommission(ctx context.Context, b *broker) error {
	ctx, cancel := context.WithTimeout(ctx, balanceTimeout)
	defer cancel()
	r.tracef(b.name, "decommission started")
	command := exec.CommandContext(ctx, r.config.Binary, "cluster", "decommission", b.node.String(), "--broker", strings.Join(r.gateways(), ","))
	output, err := command.CombinedOutput()
	if err != nil {
		return fmt.Errorf("decommission %s: %w: %s", b.name, err, strings.TrimSpace(string(output)))
	}
	r.tracef(b.name, "has no replicas left and is removed")
	return nil
}

// setMembers sets the current members, and adds to the retired brokers.
func (r *run) setMembers(members, retired []*broker) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.brokers, r.retired = members, append(r.retired, retired...)
}

// members returns the current brokers. It is safe to call while they change.
func (r *run) members() []*broker {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.brokers
}

// concurrently runs do concurrently for several brokers.
func concurrently(all []*broker, do func(*broker) error) error {
	errs := make([]error, len(all))
	var working sync.WaitGroup
	for i, b := range all {
		working.Go(func() { errs[i] = do(b) })
	}
	working.Wait()
	return errors.Join(errs...)
}

// awaitEven waits until the cluster is healthy and balanced.
func (r *run) awaitEven(ctx context.Context) error {
	return r.until(ctx, balanceTimeout, errUneven, func(ctx context.Context, c *client.Client) string {
		if lacks := r.missing(ctx, c); lacks != "" {
			return lacks
		}
		return r.uneven(ctx, c)
	})
}

// uneven describes a broker with an uneven share, or returns "". It records the shares for the
// report.
func (r *run) uneven(ctx context.Context, c *client.Client) string {
	cluster, err := c.DescribeCluster(ctx)
	if err != nil {
		return err.Error()
	}
	shares := sharesOf(cluster, r.nodes())
	r.report.Stages[len(r.report.Stages)-1].Shares = shares
	for _, name := range r.topics() {
		topic, err := c.DescribeTopic(ctx, name)
		if err != nil {
			return err.Error()
		}
		if excess := unevenTopic(topic, r.nodes()); excess != "" {
			return excess
		}
	}
	return unevenTotals(shares)
}

// unevenTopic describes a broker that exceeds its share, rounded up, of a topic's replicas or leaders
// by more than one, or returns "".
func unevenTopic(topic *protocol.DescribeTopicResponse, nodes []id.Node) string {
	held, led, total := map[id.Node]int{}, map[id.Node]int{}, 0
	for _, p := range topic.Partitions {
		led[p.Leader]++
		total += len(p.Replicas)
		for _, n := range p.Replicas {
			held[n]++
		}
	}
	limit := func(all int) int { return (all+len(nodes)-1)/len(nodes) + 1 }
	for _, n := range nodes {
		if held[n] > limit(total) || led[n] > limit(len(topic.Partitions)) {
			return fmt.Sprintf("broker %v has %d of the %d replicas of %s, and leads %d of its %d partitions",
				n, held[n], total, topic.Topic, led[n], len(topic.Partitions))
		}
	}
	return ""
}

// unevenTotals describes a share that deviates by more than maxImbalance, or returns "".
func unevenTotals(shares []Share) string {
	for _, s := range shares {
		if math.Abs(s.OffReplicas) > maxImbalance || math.Abs(s.OffLeaders) > maxImbalance {
			return fmt.Sprintf(
				"broker %v has %d replicas (%+.1f %% from an even share) and leads %d partitions (%+.1f %% from an even share)",
				s.Node, s.Replicas, 100*s.OffReplicas, s.Leaders, 100*s.OffLeaders)
		}
	}
	return ""
}

// Share is what one broker holds and leads, internal partitions included.
type Share struct {
	Node              id.Node
	Replicas, Leaders int64
	// OffReplicas and OffLeaders are the deviations from an even share, as fractions of it.
	OffReplicas, OffLeaders float64
}

// sharesOf compares each node's replicas and leaders with an even share.
func sharesOf(cluster *protocol.DescribeClusterResponse, nodes []id.Node) []Share {
	var all []Share
	var replicas, leaders int64
	for _, n := range cluster.Nodes {
		replicas, leaders = replicas+n.Replicas, leaders+n.Leaders
		if slices.Contains(nodes, n.Node) {
			all = append(all, Share{Node: n.Node, Replicas: n.Replicas, Leaders: n.Leaders})
		}
	}
	off := func(has, total int64) float64 { return float64(has)*float64(len(nodes))/float64(total) - 1 }
	for i := range all {
		all[i].OffReplicas, all[i].OffLeaders = off(all[i].Replicas, replicas), off(all[i].Leaders, leaders)
	}
	return all
}
