package memory

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/launch"
)

const (
	sampleInterval = 5 * time.Millisecond
	// maxExcessMiB protects the machine: a broker this far above its limit is killed.
	maxExcessMiB = 768
)

// broker is a single broker with all listeners, configured as in a container of limitMiB. It has no
// cgroup, so that the check needs no privileges and shows by how much the limit is exceeded.
type broker struct {
	binary, directory string
	limitMiB, procs   int
	profile           bool

	launch.Broker
	rest   string
	topics map[string]bool // those that have been created

	server *rig.Server
	peak   chan int64 // gets the result of watch
	web    *http.Client
}

// create chooses the addresses, and empties the directory.
func (b *broker) create() error {
	a, err := launch.FreeAddresses(7, 0)
	if err != nil {
		return err
	}
	b.Broker = launch.Broker{Data: filepath.Join(b.directory, "data"),
		Kafka: a[0], HTTP: a[1], Native: a[2], Peer: a[3], Gossip: a[4], Registry: a[5]}
	b.rest, b.topics = a[6], map[string]bool{}
	return errors.Join(os.RemoveAll(b.directory), os.MkdirAll(b.directory, 0o755))
}

func (b *broker) removeData() error { return os.RemoveAll(b.Data) }

// start starts the process and samples it at once, so that its recovery counts. It calls exited when
// the process has ended. After a success, the caller must call kill.
func (b *broker) start(exited func(cause error)) error {
	system := launch.Troupe{Binary: b.binary,
		// All clients have the same address.
		Flags: []string{"--rest", b.rest, "--set", "gateway.connections_per_address=4096"},
		Env:   []string{fmt.Sprintf("GOMEMLIMIT=%dMiB", b.limitMiB*9/10), fmt.Sprintf("GOMAXPROCS=%d", b.procs)}}
	if b.profile {
		system.Flags = append(system.Flags, "--pprof")
		fmt.Fprintf(os.Stderr, "profiles are at http://%s/debug/pprof/\n", b.HTTP)
	}
	process, err := launch.Start(system.Command([]launch.Broker{b.Broker}, 0), filepath.Join(b.directory, "server.log"))
	if err != nil {
		return err
	}
	b.server, b.peak = &rig.Server{Process: process}, make(chan int64, 1)
	b.web = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 4096, DisableCompression: true}}
	go func() { b.peak <- watch(b.server, int64(b.limitMiB+maxExcessMiB)<<20, exited) }()
	return nil
}

// watch returns the peak of a server's anonymous memory once it has exited. It kills it at ceiling.
func watch(s *rig.Server, ceiling int64, exited func(cause error)) (peak int64) {
	ticker := time.NewTicker(sampleInterval)
	defer ticker.Stop()
	for {
		if peak = max(peak, s.ProcBytes("status", "RssAnon")); peak >= ceiling {
			exited(fmt.Errorf("the broker was killed at %d MiB", peak>>20))
			s.Kill()
			return peak
		}
		select {
		case <-ticker.C:
		case <-s.Exited():
			exited(fmt.Errorf("the broker exited: %v", s.Cmd.ProcessState))
			return peak
		}
	}
}

// kill ends the process as a container's runtime would, and returns its peak in bytes.
func (b *broker) kill() int64 {
	b.server.Kill()
	b.web.CloseIdleConnections()
	return <-b.peak
}

func (b *broker) awaitReady(ctx context.Context) error {
	return rig.AwaitFor(ctx, rig.StartTimeout, "wait for the broker", func() error {
		return errors.Join(b.call(ctx, request{url: b.HTTP + "/readyz"}, discard), b.call(ctx, request{url: b.rest + "/"}, discard),
			b.call(ctx, request{url: b.Registry + "/subjects"}, discard))
	})
}
