package real

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"time"

	"troupe/simulation/seaweed"
	"troupe/simulation/timeline"
)

// needsStore is the key of Report.Skipped for the tiered topic.
const needsStore = "tiered storage"

const (
	// The range of the time for which the store works between two of its faults.
	minStoreGap, maxStoreGap = 10 * time.Second, 20 * time.Second
	// maxStorePause is longer than a broker waits for a stalled request.
	maxStorePause = 25 * time.Second
)

// startStore starts the object store, if the run has a tiered topic and SeaweedFS is installed.
func (r *run) startStore(ctx context.Context) error {
	if !r.shape.tiered {
		return nil
	}
	store, err := seaweed.Start(ctx, r.directory)
	if errors.Is(err, seaweed.ErrNotInstalled) {
		r.report.Skipped[needsStore] = err.Error()
		return nil
	} else if err != nil {
		return err
	}
	r.tiered = &tieredTopic{store: store}
	address := store.Address()
	if r.network.namespaces { // the store listens only on this namespace's loopback
		if r.tiered.forwarder, err = net.Listen("tcp", net.JoinHostPort(r.network.bridgeAddress(), "0")); err != nil {
			return err
		}
		go forward(r.tiered.forwarder, address)
		address = r.tiered.forwarder.Addr().String()
	}
	r.tiered.environment = seaweed.Environment(address)
	return nil
}

// forward connects each client of a listener to an address, until the listener is closed. A
// connection ends when either side closes it.
func forward(l net.Listener, address string) {
	for {
		front, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer front.Close()
			back, err := net.DialTimeout("tcp", address, settleTimeout)
			if err != nil {
				return
			}
			go func() {
				_, _ = io.Copy(back, front) // both sides see the connection close
				back.Close()
			}()
			_, _ = io.Copy(front, back)
		}()
	}
}

// injectStoreFaults pauses and kills the store in turn until the time is up, and leaves it running.
// The store is not part of any quorum, so its faults overlap with those of the brokers.
func (r *run) injectStoreFaults(ctx context.Context) {
	random := rand.New(rand.NewPCG(r.config.Seed, 1<<32))
	between := func(low, high time.Duration) time.Duration {
		return low + time.Duration(random.Int64N(int64(high-low)+1))
	}
	store, report := r.tiered.store, r.report.Tiering
	for n := 0; ; n++ {
		gap := between(minStoreGap, maxStoreGap)
		if r.chronicle.now()+gap >= r.faultsEnd {
			return
		}
		if sleep(ctx, gap); ctx.Err() != nil {
			return
		}
		if n%2 == 0 {
			r.record(timeline.KindPause, "store", "pause")
			store.Pause()
			sleep(ctx, between(time.Second, min(maxStorePause, max(time.Second, r.config.Length/10))))
			store.Resume()
			r.record(timeline.KindResume, "store", "pause ended")
			report.StorePauses++
			continue
		}
		r.record(timeline.KindDown, "store", "kill")
		store.Kill()
		if err := store.Restart(ctx); err != nil {
			if ctx.Err() == nil {
				r.chronicle.violate("no-recovery", fmt.Sprintf("kill of the object store: %v", err))
			}
			return
		}
		r.record(timeline.KindUp, "store", "kill ended")
		report.StoreKills++
	}
}
