package keys

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"troupe/gateway/tools/task"
)

// failoverRow kills the leader of one partition in every round.
func (r *run) failoverRow(ctx context.Context) error {
	const name = "Seconds from kill -9 to a read and an append"
	return r.withCluster(ctx, "failover", r.troupe, func(c *cluster) error {
		t, what := topic{"events", 1, true}, events(r.small)
		if err := c.prepare(ctx, t, what); err != nil {
			return err
		}
		for range r.rounds {
			// The next leader has yet to index the newest of these.
			if err := c.fill(ctx, t, content{records: 60_000, keys: what.keys, valueBytes: valueBytes}); err != nil {
				return err
			}
			took, err := c.failOver(ctx, t)
			if err != nil {
				return err
			}
			r.record(name, took.Seconds())
		}
		r.show(name, "%.2f", bound{})
		r.showValue(name+", slowest", "%.2f", slices.Max(r.Rounds[name]), atMost(2))
		return nil
	})
}

// failOver returns the time from the leader's kill until one survivor has served a read, and the other a
// conditional append. It then restarts the broker.
func (c *cluster) failOver(ctx context.Context, t topic) (time.Duration, error) {
	conns, closeAll := c.connect(brokers)
	defer closeAll()
	path := keyPath(t, string(appendKey(nil, 0)))
	if err := conns[0].expect(http.MethodGet, path, "", nil); err != nil {
		return 0, err
	}
	version, err := conns[0].version()
	if err != nil {
		return 0, err
	}
	leader, err := c.leader(ctx, t)
	if err != nil {
		return 0, err
	}
	survivors, began := slices.Delete(slices.Clone(conns), leader, leader+1), time.Now()
	c.Brokers[leader].Kill()
	if err := task.Range(ctx, 2, 2, func(ctx context.Context, i int) error {
		if i == 0 {
			return survivors[i].insist(ctx, http.MethodGet, path, "", nil)
		}
		header := fmt.Sprintf("If-Match: %s\r\nIdempotency-Key: after-%[1]s\r\n", version)
		return survivors[i].insist(ctx, http.MethodPost, path+"/records", header, randomValue(valueBytes))
	}); err != nil {
		return 0, err
	}
	took := time.Since(began)
	if err := c.StartAgain(ctx, leader); err != nil {
		return 0, err
	}
	if err := c.dialKafka(); err != nil {
		return 0, err
	}
	return took, c.awaitHealthy(ctx)
}

// insist is expect, but repeats the request while the status is 503.
func (c *connection) insist(ctx context.Context, method, path, header string, body []byte) error {
	for began := time.Now(); ; {
		switch status, err := c.do(method, path, header, body); {
		case err != nil || status == http.StatusOK:
			return err
		case status != http.StatusServiceUnavailable || time.Since(began) > stallTimeout:
			return c.unexpected(path, status)
		}
		if err := task.Sleep(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
}
