package local

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"troupe/cmd/internal/launch"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/task"
)

// Cluster is a cluster of broker processes on this machine.
type Cluster struct {
	Brokers []*Broker
}

// Broker is one broker of a Cluster. It keeps its addresses across restarts.
type Broker struct {
	*Process
	Directory string   // holds its data and its log
	Gateway   string   // known before it starts
	Kafka     string   // the address for Kafka clients
	Flags     []string // further flags of `troupe serve`

	layout []launch.Broker // of the whole cluster
	index  int
}

// MostBrokers is the maximum number of brokers in a local cluster.
const MostBrokers = 9

// PortStep is the difference between the ports of two brokers of a local cluster.
const PortStep = 10

// NewCluster prepares a cluster of n brokers in a directory, which may hold an earlier one. port is
// the first broker's gateway port, and all other ports are above it. If port is 0, free ports are
// used.
func NewCluster(directory string, n, port int) (*Cluster, error) {
	c, layout := &Cluster{}, make([]launch.Broker, n)
	var free []string
	if port == 0 {
		var err error
		if free, err = FreeAddresses(4 * n); err != nil {
			return nil, err
		}
	}
	for i := range n {
		addresses := make([]string, 6) // gateway, peer, gossip, http, kafka, registry
		for j := range addresses {
			addresses[j] = net.JoinHostPort("127.0.0.1", strconv.Itoa(port+i*PortStep+j))
		}
		if port == 0 { // the gateway, gossip, Kafka and registry ports must survive a restart
			addresses = []string{free[4*i], anyPort, free[4*i+1], anyPort, free[4*i+2], free[4*i+3]}
		}
		b := &Broker{Gateway: addresses[0], Kafka: addresses[4], layout: layout, index: i}
		b.Directory = filepath.Join(directory, fmt.Sprintf("broker-%d", i+1))
		layout[i] = launch.Broker{
			Peer: addresses[1], Gossip: addresses[2], HTTP: addresses[3],
			Kafka: b.Kafka, Advertise: b.Kafka, Registry: addresses[5],
		}
		if err := os.MkdirAll(b.Directory, 0o750); err != nil {
			return nil, err
		}
		c.Brokers = append(c.Brokers, b)
	}
	return c, nil
}

// FreeAddresses returns n distinct loopback addresses that are currently unused. The ports are
// below the ephemeral range, where an outgoing connection could take one before a broker does.
func FreeAddresses(n int) ([]string, error) { return launch.FreeAddresses(n, 0) }

// SpareAddress returns a free address that no broker of the cluster is going to use.
func (c *Cluster) SpareAddress() (string, error) {
	for {
		free, err := FreeAddresses(1)
		if err != nil {
			return "", err
		}
		if !slices.ContainsFunc(c.Brokers, func(b *Broker) bool { return strings.Contains(b.Command(), free[0]) }) {
			return free[0], nil
		}
	}
}

// Start starts the broker, for the first time or again, and returns when it is ready.
func (b *Broker) Start(ctx context.Context) (err error) {
	b.Process, err = start(ctx, b.cluster(), b.index, filepath.Join(b.Directory, "broker.log"), b.Flags)
	return err
}

// Command returns the command line that restarts the broker manually.
func (b *Broker) Command() string {
	return "troupe " + strings.Join(append(launch.Arguments(b.cluster(), b.index), b.Flags...), " ")
}

// cluster returns the layout with this broker's exported fields, which the caller may have set.
func (b *Broker) cluster() []launch.Broker {
	cluster := slices.Clone(b.layout)
	if cluster == nil {
		cluster = []launch.Broker{{Peer: anyPort, Gossip: anyPort}}
	}
	cluster[b.index].Data, cluster[b.index].Native = filepath.Join(b.Directory, "data"), b.Gateway
	return cluster
}

// Start starts all brokers concurrently, since they wait for each other. It returns when all are
// active and the catalog is fully replicated, or as soon as one fails to start, because the others
// would wait for it.
func (c *Cluster) Start(ctx context.Context) error {
	start := func(ctx context.Context, b *Broker) error { return b.Start(ctx) }
	if err := task.Each(ctx, c.Brokers, len(c.Brokers), start); err != nil {
		c.Kill()
		return err
	}
	return c.Await(ctx, func(broker *client.Client) (bool, error) {
		cluster, err := broker.DescribeCluster(ctx)
		if err != nil {
			return false, err
		}
		active := 0
		for _, n := range cluster.Nodes {
			if n.State == "active" && n.Alive {
				active++
			}
		}
		catalog, err := broker.DescribeTopic(ctx, "__catalog")
		return err == nil && active == len(c.Brokers) && (len(c.Brokers) < 3 || FullyReplicated(catalog)), err
	})
}

// FullyReplicated reports whether every partition of a topic is ready and settled, with at least
// three replicas that are all in sync.
func FullyReplicated(t *protocol.DescribeTopicResponse) bool {
	for i := range t.Partitions {
		p := &t.Partitions[i]
		if !p.Ready || !p.Settled || len(p.Members) < 3 {
			return false
		}
		for _, r := range p.Members {
			if r.Role != "leader" && (r.Role != "voter" || r.State != "replicate") {
				return false
			}
		}
	}
	return true
}

// awaitTimeout limits Await if the context has no deadline.
const awaitTimeout = time.Minute

// Await polls the cluster until condition returns true.
func (c *Cluster) Await(ctx context.Context, condition func(*client.Client) (bool, error)) error {
	broker, err := client.New(client.WithBroker(c.Gateways()...), client.WithClientName("troupe "+terminal.Version()))
	if err != nil {
		return err
	}
	defer broker.Close()
	deadline, cancel := withDeadline(ctx, awaitTimeout)
	defer cancel()
	began := time.Now()
	pause := time.NewTicker(20 * time.Millisecond)
	defer pause.Stop()
	for {
		ok, err := condition(broker)
		if ok {
			return nil
		}
		select {
		case <-pause.C:
		case <-deadline.Done():
			return errors.Join(fmt.Errorf("the brokers are not ready after %v; "+
				"see broker.log next to each data directory", time.Since(began).Round(time.Second)), err)
		}
	}
}

// Gateways returns the addresses for native clients.
func (c *Cluster) Gateways() []string {
	var all []string
	for _, b := range c.Brokers {
		all = append(all, b.Gateway)
	}
	return all
}

// KafkaGateways returns the addresses for Kafka clients.
func (c *Cluster) KafkaGateways() []string {
	var all []string
	for _, b := range c.Brokers {
		all = append(all, b.Kafka)
	}
	return all
}

// ByNode returns the broker with a node ID, or nil.
func (c *Cluster) ByNode(node string) *Broker {
	for _, b := range c.Brokers {
		if b.Process != nil && b.Node == node {
			return b
		}
	}
	return nil
}

// Drain stops all brokers gracefully and concurrently. It ignores those that have already exited.
func (c *Cluster) Drain() error { return c.stop(syscall.SIGTERM) }

// Shutdown is a faster Drain, in which the brokers do not try to pass leadership to each other.
func (c *Cluster) Shutdown() error { return c.stop(launch.ClusterStopSignal) }

func (c *Cluster) stop(signal syscall.Signal) error {
	errs := make([]error, len(c.Brokers))
	var stopping sync.WaitGroup
	for i, b := range c.Brokers {
		if b.Process != nil && b.child.Running() {
			stopping.Go(func() { errs[i] = b.stop(signal) })
		}
	}
	stopping.Wait()
	return errors.Join(errs...)
}

// Kill kills all brokers with SIGKILL.
func (c *Cluster) Kill() {
	for _, b := range c.Brokers {
		if b.Process != nil {
			b.Process.Kill()
		}
	}
}
