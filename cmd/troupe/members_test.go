package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"troupe/cmd/troupe/local"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// member is a broker process of a cluster. It keeps its addresses across restarts.
type member struct {
	*local.Process
	directory string
}

// cluster starts broker processes that find each other by gossip.
func cluster(t *testing.T, n int, more ...string) []*member {
	t.Helper()
	members := make([]*member, n)
	for i := range members {
		members[i] = &member{directory: t.TempDir()}
	}
	members[0].Process = processAt(t, members[0].directory, "127.0.0.1:0", more...)
	if members[0].Process == nil {
		t.FailNow()
	}
	joins := append([]string{"--join", members[0].Gossip}, more...)
	var joining sync.WaitGroup
	for _, m := range members[1:] {
		joining.Go(func() { m.Process = processAt(t, m.directory, "127.0.0.1:0", joins...) })
	}
	joining.Wait()
	if t.Failed() {
		t.FailNow()
	}
	awaitCluster(t, members[0].Gateway, fmt.Sprintf("%d brokers and the catalog on all of them", n), func(c *protocol.DescribeClusterResponse) bool {
		whole := len(c.Nodes) == n
		for _, node := range c.Nodes {
			whole = whole && node.Alive && node.State == "active"
		}
		return whole
	})
	return members
}

// restart starts a broker again at its previous addresses.
func (m *member) restart(t *testing.T, more ...string) {
	t.Helper()
	m.Process = processAt(t, m.directory, m.Gateway, append([]string{"--peer", m.Peer, "--gossip", m.Gossip}, more...)...)
}

// awaitLog waits until a broker has logged text the given number of times.
func (m *member) awaitLog(t *testing.T, times int, text string) {
	t.Helper()
	await(t, m.Gateway, fmt.Sprintf("%q logged %d times", text, times), func(*client.Client) (bool, error) {
		log, err := os.ReadFile(filepath.Join(m.directory, "broker.log"))
		return strings.Count(string(log), text) >= times, err
	})
}

// testTimeout is when a test gives up waiting. It is not a performance limit.
const testTimeout = time.Minute

// awaitCluster polls a broker until its description of the cluster meets a condition.
func awaitCluster(t *testing.T, gateway, what string, condition func(*protocol.DescribeClusterResponse) bool) {
	t.Helper()
	await(t, gateway, what, func(c *client.Client) (bool, error) {
		resp, err := c.DescribeCluster(t.Context())
		return err == nil && condition(resp), err
	})
}

// awaitTopic polls a broker until every partition of a topic meets a condition.
func awaitTopic(t *testing.T, gateway, topic, what string, condition func(*protocol.DescribedPartition) bool) {
	t.Helper()
	await(t, gateway, what, func(c *client.Client) (bool, error) {
		resp, err := c.DescribeTopic(t.Context(), topic)
		if err != nil {
			return false, err
		}
		for i := range resp.Partitions {
			if !condition(&resp.Partitions[i]) {
				return false, fmt.Errorf("partition %d: %+v", i, resp.Partitions[i])
			}
		}
		return true, nil
	})
}

func await(t *testing.T, gateway, what string, condition func(*client.Client) (bool, error)) {
	t.Helper()
	c, err := client.New(client.WithBroker(gateway))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	pause := time.NewTicker(50 * time.Millisecond)
	defer pause.Stop()
	deadline := time.NewTimer(testTimeout)
	defer deadline.Stop()
	for {
		fine, err := condition(c)
		if fine {
			return
		}
		select {
		case <-pause.C:
		case <-deadline.C:
			t.Fatalf("not %s after %v: %v", what, testTimeout, err)
		}
	}
}

// ledBy returns the member that leads a partition.
func ledBy(t *testing.T, gateway, topic string, members []*member) *member {
	t.Helper()
	var leader id.Node
	awaitTopic(t, gateway, topic, "led", func(p *protocol.DescribedPartition) bool { leader = p.Leader; return leader != 0 && p.Ready })
	for _, m := range members {
		if m.Node == leader.String() {
			return m
		}
	}
	t.Fatalf("no member is %v", leader)
	return nil
}

// fullyInSync reports whether all replicas of a partition are present and in sync.
func fullyInSync(p *protocol.DescribedPartition) bool {
	caught := len(p.Members) == 3
	for _, r := range p.Members {
		caught = caught && (r.Role == "leader" || r.Role == "voter" && r.State == "replicate")
	}
	return caught && p.Ready && p.Settled
}

func followedByAll(p *protocol.DescribedPartition) bool {
	for _, m := range p.Members {
		if m.Role != "leader" && m.State != "replicate" {
			return false
		}
	}
	return true
}

func allAlive(c *protocol.DescribeClusterResponse, n int) bool {
	for _, node := range c.Nodes {
		if node.Alive {
			n--
		}
	}
	return n == 0
}

// other returns a member that is not the one given.
func other(members []*member, not *member) *member {
	if members[0] == not {
		return members[1]
	}
	return members[0]
}
