package real

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/partitions/catalog"
	"troupe/simulation/testenv"
)

// benchCluster is the brokers and producers of one row of a benchmark. It ends with the row.
type benchCluster struct {
	*run
	t         *testing.T
	keptLogs  string // the directory for the logs of failed rows
	ctx       context.Context
	admin     *client.Client
	producers []*timedProducer
	working   sync.WaitGroup
}

// degradation is a lasting fault.
type degradation struct {
	volumes, tunnels bool // what it needs
	// inject starts the fault on a broker, or on all if that is nil.
	inject func(*benchCluster, *broker) (heal func())
}

// startCluster starts three brokers that can suffer a fault, with the given binary.
func startCluster(t *testing.T, d degradation, binary string) *benchCluster {
	s := shape{places: brokers, partitions: 12, kafka: true, hostDisk: true, program: Config{Binary: binary}.withKafka()}
	if d.volumes {
		s.devices = &Devices{Program: filepath.Join(*benchBinaries, "volume"), FileSystem: "xfs", Brokers: brokers}
	}
	return startShape(t, s, d.tunnels, filepath.Join(*benchBinaries, "degraded-logs"))
}

// startShape starts a cluster on loopback, unless it needs tunnels.
func startShape(t *testing.T, s shape, tunnels bool, keptLogs string) *benchCluster {
	c := &benchCluster{t: t, ctx: t.Context(), keptLogs: keptLogs}
	var err error
	c.run, err = Config{Seed: 1, Binary: s.program.path, Loopback: !tunnels}.newRun(s, func() {})
	c.must(err)
	t.Cleanup(c.close)
	err = c.begin(c.ctx)
	if u, ok := errors.AsType[*UnavailableError](err); ok && !u.Missing {
		testenv.Unsupported(t, "%v", u)
	}
	c.must(err)
	if why := c.report.Skipped[needsTunnels]; tunnels && why != "" {
		testenv.Unsupported(t, "%s", why)
	}
	c.admin, err = c.client()
	c.must(err)
	t.Cleanup(func() { c.admin.Close() })
	return c
}

// close ends all processes. It keeps the logs of a row that failed.
func (c *benchCluster) close() {
	c.working.Wait()
	defer c.clean()
	for _, b := range c.brokers {
		if b.died() {
			c.t.Errorf("%s exited: %s", b.name, b.logTail())
		}
	}
	if c.t.Failed() {
		kept := filepath.Join(c.keptLogs, filepath.Base(c.t.Name()))
		c.must(os.MkdirAll(kept, 0o755))
		logs, _ := filepath.Glob(filepath.Join(c.directory, "*.log"))
		for _, path := range logs {
			text, err := os.ReadFile(path)
			c.must(errors.Join(err, os.WriteFile(filepath.Join(kept, filepath.Base(path)), text, 0o644)))
		}
		c.t.Logf("the logs are in %s", kept)
	}
}

func (c *benchCluster) must(err error) {
	if err != nil {
		c.t.Helper()
		c.t.Fatal(err)
	}
}

// operate runs an operator's command.
func (c *benchCluster) operate(line string) {
	_, err := c.command(c.ctx, program{path: c.config.Binary}, "", c.gateways(), line)
	c.must(err)
}

// await returns the time from since until done holds, or never if that exceeds the limit.
func (c *benchCluster) await(since, limit time.Duration, done func() bool) time.Duration {
	for ; c.chronicle.now() < since+limit; sleep(c.ctx, 2*windowStep) {
		if done() {
			return (c.chronicle.now() - since).Round(windowStep)
		}
	}
	return never
}

// leaders returns how many of the topic's partitions a broker leads, in another broker's view.
func (c *benchCluster) leaders(b *broker) (n int) {
	other := c.brokers[(slices.Index(c.brokers, b)+1)%brokers]
	m, err := metadata(c.ctx, other.kafka)
	if err != nil || len(m.Topics) == 0 {
		return -1
	}
	for _, listed := range m.Brokers {
		for _, p := range m.Topics[0].Partitions {
			if p.Leader == listed.NodeID && fmt.Sprintf("%s:%d", listed.Host, listed.Port) == b.kafka {
				n++
			}
		}
	}
	return n
}

// pick returns the catalog's leader, or another broker.
func (c *benchCluster) pick(leadsCatalog bool) *broker {
	cluster, err := c.admin.DescribeCluster(c.ctx)
	c.must(err)
	for _, b := range c.brokers {
		if (b.node == cluster.CatalogLeader) == leadsCatalog && c.leaders(b) > 0 {
			return b
		}
	}
	c.t.Fatalf("no suitable broker leads a partition: %+v", cluster)
	return nil
}

// terms adds up the terms of all partitions. Each change of leader raises the sum.
func (c *benchCluster) terms() (sum int) {
	c.must(c.until(c.ctx, settleTimeout, errMajorityLost, func(ctx context.Context, admin *client.Client) string {
		sum = 0
		for _, name := range []string{string(catalog.Name), topicName} {
			topic, err := admin.DescribeTopic(ctx, name)
			if err != nil {
				return err.Error()
			}
			for _, p := range topic.Partitions {
				if sum += int(p.Term); p.Term == 0 {
					return p.Problem + " (no term)"
				}
			}
		}
		return ""
	}))
	return sum
}

// demotionLine matches what a broker logs about a demotion for slowness, a link or a disk.
var demotionLine = regexp.MustCompile(`.*(slow broker demoted|transferring leadership where possible).*`)

// demotions returns the logged demotions. Polling the status could miss a short one.
func (c *benchCluster) demotions() (lines []string) {
	for _, b := range c.brokers {
		text, err := os.ReadFile(b.log)
		c.must(err)
		lines = append(lines, demotionLine.FindAllString(string(text), -1)...)
	}
	return lines
}

var noFault = degradation{inject: func(*benchCluster, *broker) func() { return func() {} }}

var slowDisk = degradation{volumes: true, inject: func(c *benchCluster, b *broker) func() {
	victims := c.brokers
	if b != nil {
		victims = []*broker{b}
	}
	c.must(requestAll(victims, "slow"))
	return func() { c.must(requestAll(victims, "ok")) }
}}

// slowLinks delays packets between brokers, in each direction.
func slowLinks(delay time.Duration) degradation {
	return degradation{tunnels: true, inject: func(c *benchCluster, b *broker) func() {
		var t tunnels
		c.t.Cleanup(t.close)
		for _, l := range c.allLinks() {
			if b == nil || l.from == b || l.to == b {
				c.must(t.add(l.from.site, l.to.site, impairment{delay: delay}))
			}
		}
		return t.close
	}}
}

// slowCPU lets one broker run for only a part of each period, as a container's CPU limit does.
func slowCPU(runs, period time.Duration) degradation {
	return degradation{inject: func(c *benchCluster, b *broker) func() {
		ctx, cancel := context.WithCancel(c.ctx)
		c.working.Go(func() {
			for ctx.Err() == nil {
				b.signal(syscall.SIGSTOP)
				sleep(ctx, period-runs)
				b.signal(syscall.SIGCONT)
				sleep(ctx, runs)
			}
		})
		return cancel
	}}
}

var operatorDemotion = degradation{inject: func(c *benchCluster, b *broker) func() {
	c.operate("cluster demote " + b.node.String())
	return func() {}
}}
