package real

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"troupe/gateway/client"
)

// errSecondCluster means that a broker that lost its directory has formed a cluster of its own.
var errSecondCluster = errors.New("a broker restarted with an empty data directory and formed a second cluster")

// startOnEmptyDirectory restarts a broker without --join and without its data, as if its disk were
// not mounted, and a startup script had initialized the mount point. It must reject writes or exit.
// Then it gets its data back.
func (r *run) startOnEmptyDirectory(ctx context.Context, b *broker) error {
	if err := b.stop(); err != nil {
		return err
	}
	unmounted := b.data() + "-unmounted"
	if err := os.Rename(b.data(), unmounted); err != nil {
		return err
	}
	if err := b.allowFounding(ctx); err != nil {
		return err
	}
	if err := b.spawn(); err != nil {
		return err
	}
	b.mu.Lock()
	b.wanted = false
	b.mu.Unlock()
	if err := b.awaitFencedOrGone(ctx); err != nil {
		return fmt.Errorf("%w: %w", errSecondCluster, err)
	}
	r.tracef(b.name, "started with an empty data directory and accepts no writes")
	sleep(ctx, r.lasting(5*time.Second)) // clients still connect to it
	b.kill()
	if err := errors.Join(os.RemoveAll(b.data()), os.Rename(unmounted, b.data())); err != nil {
		return err
	}
	return b.start(ctx)
}

// awaitFencedOrGone is like awaitFenced, but also accepts that the broker exits, which a cluster
// without topics does once the original cluster's gossip reaches it. Nothing fences it earlier if
// less than half of the original brokers are up, and wiped brokers count as down until they are
// decommissioned.
func (b *broker) awaitFencedOrGone(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	fenced := make(chan error, 1)
	go func() { fenced <- b.awaitFenced(ctx) }()
	select {
	case err := <-fenced:
		return err
	case <-b.gone():
		cancel()
		<-fenced
	}
	if last := b.logTail(); !strings.Contains(last, "a separate cluster, which has no topics yet") {
		return fmt.Errorf("it exited for another reason; end of its log: %s", last)
	}
	return nil
}

// awaitFenced returns when the broker reports that it started a second cluster, and rejects a write.
func (b *broker) awaitFenced(ctx context.Context) error {
	err := b.pollReadiness(ctx, "", "fenced", func(status int, body string) (bool, error) {
		return status == http.StatusServiceUnavailable && strings.Contains(body, "second cluster"), nil
	})
	if err != nil {
		return err
	}
	c, err := client.New(client.WithBroker(b.gateway), client.WithDialer(b.dialOnly), client.WithRequestTimeout(2*time.Second))
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := c.CreateTopic(ctx, topicName, 1, nil); err == nil {
		return errors.New("it created a topic")
	}
	return nil
}

// startStaleCopy starts an outdated copy of a broker's directory, as a restore test would, and
// restarts the original meanwhile. The copy must exit, and the original must return.
func (r *run) startStaleCopy(ctx context.Context, b *broker) error {
	stale, err := r.broker(brokers, "stale-copy")
	if err != nil {
		return err
	}
	defer r.unmount(stale)
	if err := r.copyDirectory(ctx, b, stale, r.random.IntN(copies)); err != nil {
		return err
	}
	if err := r.awaitHealthy(ctx); err != nil {
		return err
	}
	sleep(ctx, 2*time.Second) // the original acknowledges writes that the copy lacks
	if err := stale.spawn(); err != nil {
		return err
	}
	defer stale.kill()
	sleep(ctx, r.between(0, 2*time.Second))
	if err := r.restart(ctx, b); err != nil {
		return fmt.Errorf("the original broker did not restart while its copy was running: %w", err)
	}
	select {
	case <-stale.gone():
		r.tracef(stale.name, "exited on its own")
		return nil
	case <-time.After(settleTimeout):
		return fmt.Errorf("%w: the copy of %s still runs after %v", errTwin, b.name, settleTimeout)
	case <-ctx.Done():
		return ctx.Err()
	}
}
