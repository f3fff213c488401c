package real

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"troupe/gateway/client"
	"troupe/partitions/catalog"
)

// errMajorityLost means that a partition had no quorum although the previous broker was ready.
var errMajorityLost = errors.New("without a quorum")

// roll restarts every broker, beginning with first. Like a StatefulSet, it waits only for /readyz.
func (r *run) roll(ctx context.Context, first *broker) error {
	return r.rollingRestart(ctx, first, false)
}

// rollWithWipe is roll, but the first broker loses its disk and joins as a new member.
func (r *run) rollWithWipe(ctx context.Context, first *broker) error {
	return r.rollingRestart(ctx, first, true)
}

func (r *run) rollingRestart(ctx context.Context, first *broker, wipe bool) error {
	at := slices.Index(r.brokers, first)
	for _, b := range slices.Concat(r.brokers[at:], r.brokers[:at]) {
		if r.random.IntN(2) == 0 {
			b.kill()
		} else if err := b.stop(); err != nil {
			return err
		}
		if err := r.awaitQuorums(ctx, b); err != nil {
			return fmt.Errorf("while %s is stopped: %w", b.name, err)
		}
		var predecessor *broker
		if wipe && b == first {
			predecessor = &broker{name: b.node.String(), node: b.node}
			if err := os.RemoveAll(b.data()); err != nil {
				return err
			}
		}
		if err := b.spawn(r.bootstrapArguments()...); err != nil { // a pod's command line never changes
			return err
		}
		if err := r.awaitReady(ctx, b, predecessor); err != nil {
			return err
		}
		r.tracef(b.name, "is ready")
		if err := b.identify(ctx); err != nil {
			return err
		}
	}
	return nil
}

// identify records the ID of a broker that claims to be ready. It does not wait for the broker.
func (b *broker) identify(ctx context.Context) error {
	node, err := b.nodeID(ctx)
	if err != nil {
		return fmt.Errorf("%s is ready, but does not serve clients: %w", b.name, err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.node = node
	return nil
}

// awaitQuorums returns when, without the stopped broker, the catalog has a leader and every
// partition has acknowledged a new write.
func (r *run) awaitQuorums(ctx context.Context, stopped *broker) error {
	since := r.chronicle.now()
	return r.until(ctx, settleTimeout, errMajorityLost, func(ctx context.Context, c *client.Client) string {
		if silent := r.load.silent(since); len(silent) > 0 {
			return fmt.Sprintf("partitions %v do not acknowledge any writes", silent)
		}
		topic, err := c.DescribeTopic(ctx, string(catalog.Name))
		if err != nil {
			return err.Error()
		}
		if p := topic.Partitions[0]; !p.Ready || p.Leader == stopped.node {
			return "the catalog has no leader"
		}
		return ""
	})
}

// awaitReady polls /readyz until it succeeds. It decommissions the predecessor, if there is one,
// only when the response asks for that, so a broker that is ready too early leaves a voter missing.
func (r *run) awaitReady(ctx context.Context, b, predecessor *broker) error {
	return b.pollReadiness(ctx, "", "ready", func(status int, body string) (bool, error) {
		if predecessor == nil || !strings.Contains(body, "decommission "+predecessor.name) {
			return status == http.StatusOK, nil
		}
		err := r.decommission(ctx, predecessor)
		if err != nil && strings.Contains(err.Error(), "other brokers are down") {
			return false, nil // the responding broker is not connected to the new one yet
		}
		predecessor = nil
		return false, err
	})
}

// pollReadiness passes each response of /readyz?for=purpose to done, until that returns true or an
// error. want describes the awaited state.
func (b *broker) pollReadiness(ctx context.Context, purpose, want string, done func(status int, body string) (bool, error)) error {
	probe := http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	last := "no response"
	for deadline := time.Now().Add(settleTimeout); time.Now().Before(deadline); sleep(ctx, 20*time.Millisecond) {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		resp, err := probe.Get("http://" + b.http + "/readyz?for=" + purpose)
		if err != nil {
			continue
		}
		body, err := io.ReadAll(resp.Body)
		if err := errors.Join(err, resp.Body.Close()); err != nil {
			continue
		}
		last = string(body)
		if ok, err := done(resp.StatusCode, last); ok || err != nil {
			return err
		}
	}
	return fmt.Errorf("%s is not %s after %v; /readyz: %s", b.name, want, settleTimeout, last)
}
