package real

import (
	"cmp"
	"context"
	"flag"
	"slices"
	"testing"
	"time"

	"troupe/gateway/client"
)

var leaderKills = flag.Int("kills", 2, "how often TestCountersSurviveKills kills a leader")

// TestCountersSurviveKills has writers raise counters without a pause, while leaders of their partitions are killed.
// `make torture-counters` is the long form.
func TestCountersSurviveKills(t *testing.T) {
	report, _ := runAndCheck(t, func(ctx context.Context, c Config) (*Report, error) {
		s := shape{places: brokers, partitions: 3, rate: 20, filling: 20, rest: true, hostDisk: true}
		return c.run(ctx, s, func(r *run, ctx context.Context) {
			if err := killLeadersOfCounters(ctx, r); err != nil {
				r.fail(ctx, "killing leaders", err)
			}
		})
	}, 30*time.Second) // it only makes a broker stay down for up to 1.5 s
	if got := report.Faults["kill"]; got != *leaderKills {
		t.Errorf("%d kills, want %d", got, *leaderKills)
	}
}

func killLeadersOfCounters(ctx context.Context, r *run) error {
	c := newCounters(r, 0)
	admin := c.gateways.client()
	defer admin.Close()
	if err := c.create(ctx, admin); err != nil {
		return err
	}
	r.scenarios = append(r.scenarios, c)
	c.start(ctx, ctx)
	for n := range *leaderKills {
		leader, err := awaitBusyLeader(ctx, c, int32(n%counterPartitions))
		if err != nil {
			return err
		}
		r.tracef(leader.name, "kill; the broker leads partition %d of the counters", n%counterPartitions)
		if err := r.kill(ctx, leader); err != nil {
			return err
		}
		r.report.Faults["kill"]++
	}
	return nil
}

// awaitBusyLeader returns a partition's leader, once the cluster is healthy and the writers have made progress.
func awaitBusyLeader(ctx context.Context, c *counters, partition int32) (leader *broker, err error) {
	const progress = 200 // increments
	made := func() int {
		c.mu.Lock()
		defer c.mu.Unlock()
		return len(c.increments)
	}
	r := c.run
	if err := r.awaitHealthy(ctx); err != nil {
		return nil, err
	}
	wanted := made() + progress
	err = r.until(ctx, settleTimeout, errNoProgress, func(ctx context.Context, admin *client.Client) string {
		if made() < wanted {
			return "the counters do not rise"
		}
		topic, err := admin.DescribeTopic(ctx, countersName)
		if err != nil {
			return err.Error()
		}
		i := slices.IndexFunc(r.brokers, func(b *broker) bool { return b.node == topic.Partitions[partition].Leader })
		if i < 0 {
			return "no leader"
		}
		leader = r.brokers[i]
		return ""
	})
	return leader, err
}

// TestCountersAreChecked has the increments a and c, and b, which lost to a.
func TestCountersAreChecked(t *testing.T) {
	const none = client.NoOffset
	a, c := keyRecord{3, "1 a"}, keyRecord{5, "2 c"}
	for _, test := range []struct {
		name, want      string
		stored, indexed []keyRecord // indexed is stored by default
		more            []increment
	}{
		{name: "correct", stored: []keyRecord{a, c}},
		{name: "not indexed", want: "key-history", stored: []keyRecord{a, c}, indexed: []keyRecord{a}},
		{name: "lost", want: "lost-write", stored: []keyRecord{a}},
		{name: "replaced", want: "lost-write", stored: []keyRecord{a, {5, "2 d"}}},
		{name: "doubled", want: "key-condition", stored: []keyRecord{a, c, {6, "2 c"}}},
		{name: "both have won", want: "key-condition", stored: []keyRecord{a, {4, "1 b"}, c}},
		{name: "never sent", want: "duplicate", stored: []keyRecord{a, c, {6, "3 d"}}},
		{name: "false conflict", want: "key-conflict", stored: []keyRecord{a, c},
			more: []increment{{ID: "d", Seen: 5, Count: 3, Version: none}}},
		{name: "conflict with itself", want: "key-conflict", stored: []keyRecord{a, c, {6, "3 d"}},
			more: []increment{{ID: "d", Seen: 5, Count: 3, Version: none}}},
		{name: "stale read", want: "key-read", stored: []keyRecord{a, c},
			more: []increment{{ID: "d", Floor: 2, Seen: 3, Count: 2, Version: none}}},
		{name: "dirty read", want: "key-read", stored: []keyRecord{a, c},
			more: []increment{{ID: "d", Seen: 2, Count: 2, Version: none}}},
	} {
		h := counterHistory{increments: append([]increment{
			{ID: "a", Seen: none, Count: 1, Version: 3}, {ID: "b", Seen: none, Count: 1, Version: none},
			{ID: "c", Floor: 1, Seen: 3, Count: 2, Version: 5},
		}, test.more...)}
		var scanned []client.Record
		for _, r := range test.stored {
			scanned = append(scanned, client.Record{Offset: r.Offset, Value: []byte(r.Value)})
		}
		if test.indexed == nil {
			test.indexed = test.stored
		}
		if v := h.check(map[string][]keyRecord{"": test.indexed}, scanned); invariantOf(v) != test.want {
			t.Errorf("%s: violation %v, want %s", test.name, v, cmp.Or(test.want, "none"))
		}
	}
}
