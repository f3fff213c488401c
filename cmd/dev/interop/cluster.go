package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/cmd/internal/launch"
)

const (
	// brokerCount is the size of a cluster, unless an application needs a single broker.
	brokerCount = 3
	// clusterTimeout bounds each operation on the cluster, such as a restart or an admin request.
	clusterTimeout = 3 * time.Minute
)

// cluster is a set of broker processes on loopback.
type cluster struct {
	system  system
	layout  layout
	brokers []*launch.Process
	admin   *kgo.Client
	login   []kgo.Opt // The runner's clients use it once the cluster requires a login.
	proxies []net.Listener
	fetches fetchMonitor // It sees requests only if the layout is proxied.
	traffic trafficMeter // Likewise.
}

// startCluster starts a new cluster and waits until it is healthy.
func startCluster(ctx context.Context, sys system, l layout, firstPort int) (_ *cluster, err error) {
	c := &cluster{system: sys, layout: l, brokers: make([]*launch.Process, l.size())}
	if err := c.layout.choosePorts(firstPort); err != nil {
		return nil, err
	}
	if c.admin, err = c.newClient(); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.close())
		}
	}()
	if l.proxied {
		if err := c.startProxies(); err != nil {
			return nil, err
		}
	}
	for i := range c.brokers {
		if err := sys.Prepare(ctx, c.layout.brokers(), i); err != nil {
			return nil, err
		}
	}
	for i := range c.brokers {
		if err := c.start(i); err != nil {
			return nil, err
		}
	}
	return c, c.awaitHealthy(ctx)
}

// choosePorts assigns free ports from first upward.
func (l *layout) choosePorts(first int) error {
	free, err := launch.FreeAddresses(l.size()*portsPerBroker+1, first)
	if err != nil {
		return fmt.Errorf("%w; choose others with -port", err)
	}
	for i := range l.addresses {
		free = free[copy(l.addresses[i][:], free):]
	}
	l.spare = free[0]
	return nil
}

func (c *cluster) newClient(opts ...kgo.Opt) (*kgo.Client, error) {
	opts = append(opts, kgo.SeedBrokers(c.layout.all(clientPort)...), kgo.MetadataMinAge(retryInterval))
	return kgo.NewClient(append(opts, c.login...)...)
}

// bootstrap returns the value of bootstrap.servers.
func (c *cluster) bootstrap() string { return strings.Join(c.layout.all(clientPort), ",") }

func (c *cluster) start(i int) (err error) {
	logFile := filepath.Join(c.layout.dir, fmt.Sprintf("broker-%d.log", i))
	c.brokers[i], err = launch.Start(c.system.Command(c.layout.brokers(), i), logFile)
	return err
}

// stop sends a signal to a broker and waits for it to exit.
func (c *cluster) stop(ctx context.Context, i int, signal syscall.Signal) error {
	c.brokers[i].Signal(signal)
	return retry(ctx, clusterTimeout, func(context.Context) error {
		if c.brokers[i].Running() {
			return fmt.Errorf("broker %d is still running after signal %q", i, signal)
		}
		return nil
	})
}

// restart stops a broker with a signal, waits until others lead its partitions, starts it again and
// waits until the cluster is healthy. If whileDown is not nil, it is called before the start.
func (c *cluster) restart(ctx context.Context, i int, signal syscall.Signal, whileDown func()) error {
	if err := c.stop(ctx, i, signal); err != nil {
		return err
	}
	if err := c.awaitFailover(ctx, i); err != nil {
		return err
	}
	if whileDown != nil {
		whileDown()
	}
	if err := c.start(i); err != nil {
		return err
	}
	return c.awaitHealthy(ctx)
}

// awaitFailover waits until other brokers lead the partitions of broker i, which has stopped.
func (c *cluster) awaitFailover(ctx context.Context, i int) error {
	stopped := c.layout.addresses[i][clientPort]
	return retry(ctx, clusterTimeout, func(ctx context.Context) error {
		resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.admin.SeedBrokers()[(i+1)%brokerCount])
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if leader := brokerAddress(resp, p.Leader); leader == "" || leader == stopped {
					return fmt.Errorf("%s-%d has no new leader", *t.Topic, p.Partition)
				}
			}
		}
		return nil
	})
}

// brokerAddress returns the address of the broker with an ID, or "" if it is not listed.
func brokerAddress(resp *kmsg.MetadataResponse, id int32) string {
	for _, b := range resp.Brokers {
		if b.NodeID == id {
			return fmt.Sprintf("%s:%d", b.Host, b.Port)
		}
	}
	return ""
}

// close kills the brokers and deletes their data. Their logs are kept.
func (c *cluster) close() (err error) {
	c.admin.Close()
	for _, proxy := range c.proxies {
		proxy.Close()
	}
	for i, broker := range c.brokers {
		if broker != nil {
			broker.Kill()
		}
		err = errors.Join(err, os.RemoveAll(c.layout.dataDir(i)))
	}
	return err
}

// checkRunning returns an error if a broker has exited.
func (c *cluster) checkRunning() error {
	for i, broker := range c.brokers {
		if !broker.Running() {
			return fmt.Errorf("broker %d exited: %v", i, broker.Cmd.ProcessState)
		}
	}
	return nil
}

// awaitMetadata waits until check accepts every broker's metadata. It fails at once if a broker
// has exited.
func (c *cluster) awaitMetadata(ctx context.Context, check func(*kmsg.MetadataResponse) error) error {
	err := retry(ctx, clusterTimeout, func(ctx context.Context) error {
		if c.checkRunning() != nil {
			return nil
		}
		for i, broker := range c.admin.SeedBrokers() {
			resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, broker)
			if err == nil {
				err = check(resp)
			}
			if err != nil {
				return fmt.Errorf("metadata of broker %d: %w", i, err)
			}
		}
		return nil
	})
	return errors.Join(err, c.checkRunning())
}

// awaitHealthy waits until every partition has a leader and all its replicas in sync.
func (c *cluster) awaitHealthy(ctx context.Context) error {
	if err := c.awaitMetadata(ctx, c.checkInSync); err != nil {
		return err
	}
	return retry(ctx, clusterTimeout, func(ctx context.Context) error { return c.system.checkHealth(ctx, c.layout) })
}

func (c *cluster) checkInSync(resp *kmsg.MetadataResponse) error {
	if len(resp.Brokers) != len(c.brokers) {
		return fmt.Errorf("%d of %d brokers are listed", len(resp.Brokers), len(c.brokers))
	}
	for _, t := range resp.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return fmt.Errorf("topic %s: %w", *t.Topic, err)
		}
		for _, p := range t.Partitions {
			if p.Leader < 0 || len(p.ISR) != len(c.brokers) {
				return fmt.Errorf("%s-%d has leader %d and in-sync replicas %v", *t.Topic, p.Partition, p.Leader, p.ISR)
			}
		}
	}
	return nil
}
