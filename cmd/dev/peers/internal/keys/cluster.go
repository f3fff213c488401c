package keys

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/workload"
	"troupe/cmd/internal/launch"
	"troupe/gateway/tools/task"
	"troupe/partitions/batch"
)

const (
	brokers = 3
	// stallTimeout bounds each wait for a server that should be making progress.
	stallTimeout = 90 * time.Second
)

// cluster is three brokers with REST listeners.
type cluster struct {
	rig.Cluster
	launch.Troupe
	rest  []string // the listeners' addresses
	kafka *kgo.Client
}

// Command implements launch.System.
func (c *cluster) Command(all []launch.Broker, i int) *exec.Cmd {
	cmd := c.Troupe.Command(all, i)
	cmd.Args = append(cmd.Args, "--rest", c.rest[i])
	return cmd
}

// withCluster calls use with a new cluster, whose data it deletes afterwards.
func (r *run) withCluster(ctx context.Context, name, binary string, use func(*cluster) error) (err error) {
	c := &cluster{Cluster: rig.Cluster{Directory: filepath.Join(r.directory, name)}, Troupe: launch.Troupe{Binary: binary}}
	defer func() { err = errors.Join(err, c.Close()) }()
	if err := rig.CheckBuilt(binary); err != nil {
		return err
	}
	if c.rest, err = launch.FreeAddresses(brokers, rig.FirstPort-100); err != nil {
		return err
	}
	if err := c.Start(ctx, c, brokers); err != nil {
		return err
	}
	if err := c.dialKafka(); err != nil {
		return err
	}
	defer func() { c.kafka.Close() }()
	if err := c.awaitHealthy(ctx); err != nil {
		return err
	}
	return use(c)
}

// dialKafka replaces the Kafka client, whose connections do not survive a broker's restart.
func (c *cluster) dialKafka() error {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Seeds...), kgo.DisableClientMetrics(), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		return err
	}
	if c.kafka != nil {
		c.kafka.Close()
	}
	c.kafka = client
	return nil
}

func (c *cluster) awaitHealthy(ctx context.Context) error {
	return rig.AwaitFor(ctx, stallTimeout, "wait for the cluster", func() error {
		return launch.Run(exec.CommandContext(ctx, c.Binary, "cluster", "status", "--broker", c.Layout[0].Native,
			"--exit-when-healthy", "--brokers", strconv.Itoa(brokers), "--timeout", "10s"))
	})
}

// topic is a topic with a replica on each broker.
type topic struct {
	name       string
	partitions int
	indexed    bool
}

func (c *cluster) create(ctx context.Context, t topic) error {
	made := workload.Topic{Name: t.name, Partitions: t.partitions, Replicas: brokers}
	if t.indexed {
		made.Configs = map[string]string{"key.index": "java"}
	}
	return made.Create(ctx, c.Seeds)
}

func (c *cluster) describe(ctx context.Context, t topic) (kadm.Metadata, error) {
	m, err := kadm.NewClient(c.kafka).Metadata(ctx, t.name)
	return m, errors.Join(err, m.Topics.Error())
}

// leader returns the index of the broker that leads a topic's first partition.
func (c *cluster) leader(ctx context.Context, t topic) (int, error) {
	m, err := c.describe(ctx, t)
	if err != nil {
		return 0, err
	}
	for _, b := range m.Brokers {
		i := slices.Index(c.Seeds, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
		if b.NodeID == m.Topics[t.name].Partitions[0].Leader && i >= 0 {
			return i, nil
		}
	}
	return 0, fmt.Errorf("topic %s has no leader", t.name)
}

// awaitIndex reads a key of each partition, which succeeds once its leader has indexed all records.
func (c *cluster) awaitIndex(ctx context.Context, t topic) error {
	if !t.indexed {
		return nil
	}
	conn := &connection{address: c.rest[0]}
	defer conn.close()
	read := map[int32]bool{}
	for n := 0; len(read) < t.partitions; n++ {
		key := appendKey(nil, n)
		partition := batch.PartitionFor(key, int32(t.partitions))
		if read[partition] {
			continue
		}
		read[partition] = true
		if err := rig.AwaitFor(ctx, stallTimeout, "wait for the index", func() error {
			return conn.expect(http.MethodGet, keyPath(t, string(key)), "", nil)
		}); err != nil {
			return err
		}
	}
	return nil
}

// bytesRead returns what the brokers have read from files and sockets, also from the page cache.
func (c *cluster) bytesRead() (n int64) {
	for _, b := range c.Brokers {
		n += b.ProcBytes("io", "rchar")
	}
	return n
}

// awaitQuiet waits until the brokers hardly compute or read, and returns since when that is so.
func (c *cluster) awaitQuiet(ctx context.Context) (time.Time, error) {
	const (
		step, steps      = 20 * time.Millisecond, 15 // the window that must be quiet
		maxCPU, maxBytes = 0.045, 256 << 10          // within it
	)
	type sample struct {
		at   time.Time
		cpu  float64
		read int64
	}
	var samples []sample
	for began := time.Now(); time.Since(began) < stallTimeout; {
		now := sample{time.Now(), c.CPU(), c.bytesRead()}
		if samples = append(samples, now); len(samples) > steps {
			if first := samples[len(samples)-1-steps]; now.cpu-first.cpu < maxCPU && now.read-first.read < maxBytes {
				return first.at, nil
			}
		}
		if err := task.Sleep(ctx, step); err != nil {
			return time.Time{}, err
		}
	}
	return time.Time{}, fmt.Errorf("the brokers are still busy after %v", stallTimeout)
}

// settle waits until all replicas have indexed a topic, and returns when they had.
func (c *cluster) settle(ctx context.Context, t topic) (time.Time, error) {
	if err := c.awaitIndex(ctx, t); err != nil {
		return time.Time{}, err
	}
	return c.awaitQuiet(ctx)
}
