package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
)

// cluster is a set of broker processes on loopback, each with a subdirectory.
type cluster struct {
	directory string
	seeds     []string // Kafka listeners
	http      []string // Troupe only
	brokers   []*server
}

// freeAddresses returns distinct unused loopback addresses, as lists of n.
func freeAddresses(lists, n int) ([][]string, error) {
	all, taken := make([][]string, lists), map[string]bool{}
	for i := range all {
		for len(all[i]) < n {
			address, err := freeAddress()
			if err != nil {
				return nil, err
			}
			if !taken[address] {
				all[i], taken[address] = append(all[i], address), true
			}
		}
	}
	return all, nil
}

// start starts one broker per seed, concurrently, because a broker may wait for a quorum before it
// listens. The caller must call close, even after an error.
func (c *cluster) start(startBroker func(i int, directory string) (*server, error)) error {
	c.brokers = make([]*server, len(c.seeds))
	return c.each(func(i int) (err error) {
		directory := filepath.Dir(c.data(i))
		if err := errors.Join(os.RemoveAll(c.data(i)), os.MkdirAll(directory, 0o755)); err != nil {
			return err
		}
		c.brokers[i], err = startBroker(i, directory)
		return err
	})
}

// restart stops the brokers and starts them again on their data.
func (c *cluster) restart(ctx context.Context) error {
	return c.each(func(i int) (err error) {
		old := c.brokers[i]
		c.brokers[i] = nil
		if err := old.stop(); err != nil {
			return err
		}
		c.brokers[i], err = startServer(ctx, filepath.Dir(c.data(i)), c.seeds[i], old.command.Path, old.command.Args[1:]...)
		return err
	})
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
			_ = b.command.Process.Kill() // fails only if it has exited
			_ = b.stop()                 // waits for the exit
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

// startTroupe starts n brokers of Troupe with the default settings.
func (c *cluster) startTroupe(ctx context.Context, binary string, n int, profiles bool) error {
	if _, err := os.Stat(binary); err != nil {
		return missingf("%s not found; run `make build`", binary)
	}
	addresses, err := freeAddresses(5, n)
	if err != nil {
		return err
	}
	c.seeds, c.http = addresses[0], addresses[1]
	native, peer, gossip := addresses[2], addresses[3], addresses[4]
	return c.start(func(i int, directory string) (*server, error) {
		arguments := []string{"serve", "--data", c.data(i), "--kafka", c.seeds[i], "--http", c.http[i],
			"--gateway", native[i], "--peer", peer[i], "--gossip", gossip[i]}
		if n > 1 {
			arguments = append(arguments, "--join", strings.Join(gossip, ","), "--bootstrap-expect", strconv.Itoa(n))
		}
		if profiles {
			arguments = append(arguments, "--pprof")
		}
		return startServer(ctx, directory, c.seeds[i], binary, arguments...)
	})
}

// clusterProperties is the server.properties of a combined broker and controller. Apart from
// min.insync.replicas, which is a majority as in Troupe, only the last two lines change a default:
// they make Kafka remove a deleted topic's files promptly, and not during a later measurement.
const clusterProperties = `process.roles=broker,controller
node.id=%d
listeners=PLAINTEXT://%s,CONTROLLER://%s
controller.listener.names=CONTROLLER
controller.quorum.voters=%s
log.dirs=%s
min.insync.replicas=%d
log.segment.delete.delay.ms=200
log.initial.task.delay.ms=1000
`

// startKafka starts n brokers of Kafka. It appends extra to their properties.
func (c *cluster) startKafka(ctx context.Context, cache string, n int, extra string) error {
	jars, err := (&kafka{cache: cache}).fetch(ctx)
	if err != nil {
		return err
	}
	addresses, err := freeAddresses(2, n)
	if err != nil {
		return err
	}
	c.seeds = addresses[0]
	var voters []string
	for i, address := range addresses[1] {
		voters = append(voters, fmt.Sprintf("%d@%s", i, address))
	}
	id := newClusterID()
	return c.start(func(i int, directory string) (*server, error) {
		return startKafka(ctx, jars, directory, c.seeds[i], id,
			fmt.Sprintf(clusterProperties, i, c.seeds[i], addresses[1][i], strings.Join(voters, ","), c.data(i), n/2+1)+extra)
	})
}
