package rig

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"

	"troupe/cmd/internal/launch"
)

// Each cluster takes its ports from a range of its own, because a broker that accepts clients may not
// have bound all its ports yet. The ranges are below the ephemeral ports, which connections take.
const FirstPort, portsPerCluster, portRanges = 27100, 50, 100

var clustersStarted atomic.Int32

// Cluster is a set of broker processes on loopback, each with a subdirectory.
type Cluster struct {
	Directory string
	System    launch.System
	Layout    []launch.Broker
	Seeds     []string // Kafka listeners
	HTTP      []string // Troupe only
	Brokers   []*Server
}

// Start starts n brokers concurrently, because a broker may wait for a quorum before it listens.
// The caller must call close, even after an error.
func (c *Cluster) Start(ctx context.Context, sys launch.System, n int) error {
	const addressesPerBroker = 5
	port := FirstPort + portsPerCluster*int(clustersStarted.Add(1)%portRanges)
	free, err := launch.FreeAddresses(n*addressesPerBroker, port)
	if err != nil {
		return err
	}
	c.System, c.Layout, c.Seeds, c.HTTP, c.Brokers = sys, nil, nil, nil, make([]*Server, n)
	for i := range n {
		a := free[i*addressesPerBroker:]
		c.Layout = append(c.Layout, launch.Broker{Data: c.Data(i), Kafka: a[0], HTTP: a[1], Native: a[2], Peer: a[3], Gossip: a[4]})
		c.Seeds = append(c.Seeds, a[0])
	}
	return c.each(func(i int) (err error) {
		if err := errors.Join(os.RemoveAll(c.Data(i)), os.MkdirAll(filepath.Dir(c.Data(i)), 0o755)); err != nil {
			return err
		}
		c.Brokers[i], err = startBroker(ctx, sys, c.Layout, i)
		return err
	})
}

// Restart stops the brokers and starts them again on their data.
func (c *Cluster) Restart(ctx context.Context) error {
	return c.each(func(i int) error {
		c.Brokers[i].Stop()
		return c.StartAgain(ctx, i)
	})
}

// StartAgain starts a broker that has exited.
func (c *Cluster) StartAgain(ctx context.Context, i int) (err error) {
	c.Brokers[i], err = StartServer(ctx, filepath.Dir(c.Data(i)), c.Seeds[i], c.System.Command(c.Layout, i))
	return err
}

func (c *Cluster) each(do func(i int) error) error {
	errs := make([]error, len(c.Brokers))
	var running sync.WaitGroup
	for i := range c.Brokers {
		running.Go(func() { errs[i] = do(i) })
	}
	running.Wait()
	return errors.Join(errs...)
}

// Data returns the data directory of broker i.
func (c *Cluster) Data(i int) string { return filepath.Join(c.Directory, strconv.Itoa(i), "data") }

// Close kills the brokers and deletes their data. Their logs remain.
func (c *Cluster) Close() error {
	return c.each(func(i int) error {
		if b := c.Brokers[i]; b != nil {
			b.Kill()
		}
		return os.RemoveAll(c.Data(i))
	})
}

// Directories counts the directories in the brokers' data. Both systems have at least one per replica.
func (c *Cluster) Directories() (n int) {
	for i := range c.Brokers {
		_ = filepath.WalkDir(c.Data(i), func(_ string, entry fs.DirEntry, err error) error {
			if err == nil && entry.IsDir() {
				n++
			}
			return nil // the broker may be deleting the directory
		})
	}
	return n
}

// StartTroupe starts n brokers of Troupe with the default settings, except for flags.
func (c *Cluster) StartTroupe(ctx context.Context, binary string, n int, profiles bool, flags ...string) error {
	if err := CheckBuilt(binary); err != nil {
		return err
	}
	sys := launch.Troupe{Binary: binary, Flags: flags}
	if profiles {
		sys.Flags = append([]string{"--pprof"}, flags...)
	}
	if err := c.Start(ctx, sys, n); err != nil {
		return err
	}
	for _, b := range c.Layout {
		c.HTTP = append(c.HTTP, b.HTTP)
	}
	return nil
}

// clusterProperties make Kafka remove a deleted topic's files promptly, and not during a later
// measurement.
const clusterProperties = `log.segment.delete.delay.ms=200
log.initial.task.delay.ms=1000
`

// StartKafka starts n brokers of Kafka. It appends extra to their properties.
func (c *Cluster) StartKafka(ctx context.Context, cache string, n int, extra string) error {
	jars, err := (&Kafka{Cache: cache}).Fetch(ctx)
	if err != nil {
		return err
	}
	return c.Start(ctx, launch.Kafka{ClassPath: jars, JVM: ServerJVM, Properties: clusterProperties + extra}, n)
}
