package main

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
const firstPort, portsPerCluster, portRanges = 27100, 50, 100

var clustersStarted atomic.Int32

// cluster is a set of broker processes on loopback, each with a subdirectory.
type cluster struct {
	directory string
	system    launch.System
	layout    []launch.Broker
	seeds     []string // Kafka listeners
	http      []string // Troupe only
	brokers   []*server
}

// start starts n brokers concurrently, because a broker may wait for a quorum before it listens.
// The caller must call close, even after an error.
func (c *cluster) start(ctx context.Context, sys launch.System, n int) error {
	const addressesPerBroker = 5
	port := firstPort + portsPerCluster*int(clustersStarted.Add(1)%portRanges)
	free, err := launch.FreeAddresses(n*addressesPerBroker, port)
	if err != nil {
		return err
	}
	c.system, c.layout, c.seeds, c.http, c.brokers = sys, nil, nil, nil, make([]*server, n)
	for i := range n {
		a := free[i*addressesPerBroker:]
		c.layout = append(c.layout, launch.Broker{Data: c.data(i), Kafka: a[0], HTTP: a[1], Native: a[2], Peer: a[3], Gossip: a[4]})
		c.seeds = append(c.seeds, a[0])
	}
	return c.each(func(i int) (err error) {
		if err := errors.Join(os.RemoveAll(c.data(i)), os.MkdirAll(filepath.Dir(c.data(i)), 0o755)); err != nil {
			return err
		}
		c.brokers[i], err = startBroker(ctx, sys, c.layout, i)
		return err
	})
}

// restart stops the brokers and starts them again on their data.
func (c *cluster) restart(ctx context.Context) error {
	return c.each(func(i int) error {
		c.brokers[i].Stop()
		return c.startAgain(ctx, i)
	})
}

// startAgain starts a broker that has exited.
func (c *cluster) startAgain(ctx context.Context, i int) (err error) {
	c.brokers[i], err = startServer(ctx, filepath.Dir(c.data(i)), c.seeds[i], c.system.Command(c.layout, i))
	return err
}

func (c *cluster) each(do func(i int) error) error {
	errs := make([]error, len(c.brokers))
	var running sync.WaitGroup
	for i := range c.brokers {
		running.Go(func() { errs[i] = do(i) })
	}
	running.Wait()
	return errors.Join(errs...)
}

func (c *cluster) data(i int) string { return filepath.Join(c.directory, strconv.Itoa(i), "data") }

// close kills the brokers and deletes their data. Their logs remain.
func (c *cluster) close() error {
	return c.each(func(i int) error {
		if b := c.brokers[i]; b != nil {
			b.Kill()
		}
		return os.RemoveAll(c.data(i))
	})
}

// directories counts the directories in the brokers' data. Both systems have at least one per replica.
func (c *cluster) directories() (n int) {
	for i := range c.brokers {
		_ = filepath.WalkDir(c.data(i), func(_ string, entry fs.DirEntry, err error) error {
			if err == nil && entry.IsDir() {
				n++
			}
			return nil // the broker may be deleting the directory
		})
	}
	return n
}

// startTroupe starts n brokers of Troupe with the default settings, except for flags.
func (c *cluster) startTroupe(ctx context.Context, binary string, n int, profiles bool, flags ...string) error {
	if err := checkBuilt(binary); err != nil {
		return err
	}
	sys := launch.Troupe{Binary: binary, Flags: flags}
	if profiles {
		sys.Flags = append([]string{"--pprof"}, flags...)
	}
	if err := c.start(ctx, sys, n); err != nil {
		return err
	}
	for _, b := range c.layout {
		c.http = append(c.http, b.HTTP)
	}
	return nil
}

// clusterProperties make Kafka remove a deleted topic's files promptly, and not during a later
// measurement.
const clusterProperties = `log.segment.delete.delay.ms=200
log.initial.task.delay.ms=1000
`

// startKafka starts n brokers of Kafka. It appends extra to their properties.
func (c *cluster) startKafka(ctx context.Context, cache string, n int, extra string) error {
	jars, err := (&kafka{cache: cache}).fetch(ctx)
	if err != nil {
		return err
	}
	return c.start(ctx, launch.Kafka{ClassPath: jars, JVM: serverJVM, Properties: clusterProperties + extra}, n)
}
