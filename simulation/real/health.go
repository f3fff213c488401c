package real

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// topics returns the topics whose replicas must be healthy: the catalog, and the test's topics once
// they exist.
func (r *run) topics() []string {
	if r.chronicle.topic == 0 {
		return []string{string(catalog.Name)}
	}
	topics := []string{string(catalog.Name), topicName}
	if r.report.Compaction != nil {
		topics = append(topics, compactedTopic)
	}
	if r.report.Transactions != nil {
		topics = append(topics, txnReplicated...)
	}
	if r.report.Queues != nil {
		topics = append(topics, jobsTopic, deadTopic)
	}
	if r.report.Tiering != nil {
		topics = append(topics, tieredName)
	}
	for _, t := range r.expiring {
		topics = append(topics, t.load.topic)
	}
	for _, s := range r.scenarios {
		topics = append(topics, s.name())
	}
	return topics
}

// errNotHealthy means that the cluster is still not healthy after the timeout.
var errNotHealthy = errors.New("not healthy")

// awaitHealthy waits until every broker is up and registered, and every replica has caught up.
func (r *run) awaitHealthy(ctx context.Context) error {
	return r.until(ctx, settleTimeout, errNotHealthy, r.missing)
}

// until waits until lacks returns "". After the timeout it returns an error that wraps otherwise.
func (r *run) until(ctx context.Context, timeout time.Duration, otherwise error, lacks func(context.Context, *client.Client) string) error {
	c, err := r.client()
	if err != nil {
		return err
	}
	defer c.Close()
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for last := ""; ; {
		switch missing := lacks(limited, c); {
		case missing == "":
			return nil
		case limited.Err() == nil || last == "": // a later result would only report the timeout
			last = missing
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-limited.Done():
			if ctx.Err() != nil {
				return ctx.Err()
			}
			return fmt.Errorf("after %v the cluster is %w: %s", timeout, otherwise, last)
		}
	}
}

// missing returns why the cluster is not healthy, or "".
func (r *run) missing(ctx context.Context, c *client.Client) string {
	nodes := r.nodes()
	for _, b := range r.brokers {
		if _, err := b.nodeID(ctx); err != nil {
			return fmt.Sprintf("%s does not respond: %v", b.name, err)
		}
	}
	cluster, err := c.DescribeCluster(ctx)
	if err != nil {
		return err.Error()
	}
	alive := 0
	for _, n := range cluster.Nodes {
		switch {
		case slices.Contains(nodes, n.Node) && n.Alive && n.State == "active":
			alive++
		case n.Alive && !slices.Contains(nodes, n.Node):
			return fmt.Sprintf("broker %v was wiped, but is still reported as alive", n.Node)
		}
	}
	if alive != len(nodes) {
		return fmt.Sprintf("%d of %d brokers are alive and registered", alive, len(nodes))
	}
	for _, name := range r.topics() {
		topic, err := c.DescribeTopic(ctx, name)
		if err != nil {
			return err.Error()
		}
		for i := range topic.Partitions {
			if lacks := lacking(&topic.Partitions[i], nodes, replicas(name, len(nodes))); lacks != "" {
				return fmt.Sprintf("%s/%d: %s", name, topic.Partitions[i].Partition, lacks)
			}
		}
	}
	return ""
}

// replicas returns a topic's replication factor. The catalog is on up to five brokers.
func replicas(topic string, nodes int) int {
	if topic == string(catalog.Name) {
		return min(nodes, 5)
	}
	return min(nodes, brokers)
}

// lacking returns why a partition does not have want healthy replicas on the given nodes, or "".
func lacking(p *protocol.DescribedPartition, nodes []id.Node, want int) string {
	switch {
	case p.Problem != "":
		return p.Problem
	case p.Leader == 0 || !p.Ready:
		return "no leader"
	case !p.Settled:
		return "reassignment in progress"
	}
	var words []string
	healthy := 0
	for _, m := range p.Members {
		if slices.Contains(nodes, m.Node) && (m.Role == "leader" || m.Role == "voter" && m.State == "replicate") {
			healthy++
		}
		words = append(words, fmt.Sprintf("replica %d on %v: %s %s", m.Replica, m.Node, m.Role, m.State))
	}
	if healthy != want || len(p.Members) != want {
		return strings.Join(words, ", ")
	}
	return ""
}

// led lists the test topic's partitions that a broker leads.
func (r *run) led(ctx context.Context, b *broker) []int32 {
	c, err := r.client()
	if err != nil {
		return nil
	}
	defer c.Close()
	topic, err := c.DescribeTopic(ctx, topicName)
	if err != nil {
		return nil
	}
	var numbers []int32
	for _, p := range topic.Partitions {
		if p.Leader == b.node {
			numbers = append(numbers, p.Partition)
		}
	}
	return numbers
}

// replace reassigns the replicas of a lost broker to the current ones, as an operator would, until
// the cluster is healthy. Once is not enough: until the broker is known to be dead, the catalog's
// leader may still move replicas to it.
func (r *run) replace(ctx context.Context) error {
	c, err := r.client()
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	for {
		var errs []error
		for _, name := range r.topics() {
			errs = append(errs, r.reassign(ctx, c, name))
		}
		missing := r.missing(ctx, c)
		if missing == "" {
			return nil
		}
		select {
		case <-time.After(500 * time.Millisecond):
		case <-ctx.Done():
			err := fmt.Errorf("timed out after %v waiting for the new broker; the cluster is still %w: %s",
				settleTimeout, errNotHealthy, missing)
			return errors.Join(err, errors.Join(errs...))
		}
	}
}

// reassign moves a topic's replicas from lost brokers to the current ones.
func (r *run) reassign(ctx context.Context, c *client.Client, name string) error {
	topic, err := c.DescribeTopic(ctx, name)
	if err != nil {
		return err
	}
	for i := range topic.Partitions {
		p := &topic.Partitions[i]
		kept := slices.DeleteFunc(slices.Clone(p.Replicas), func(n id.Node) bool { return !slices.Contains(r.nodes(), n) })
		if len(kept) == len(p.Replicas) {
			continue
		}
		for _, n := range r.nodes() {
			if !slices.Contains(kept, n) {
				kept = append(kept, n)
			}
		}
		request := &protocol.AssignReplicasRequest{Topic: name, Partition: p.Partition, Nodes: kept, If: protocol.AnyAssignment}
		if _, err := c.AssignReplicas(ctx, request); err != nil {
			return err
		}
	}
	return nil
}
