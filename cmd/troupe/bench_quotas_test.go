package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"troupe/cmd/troupe/bench/experiment"
	"troupe/gateway/client"
	"troupe/gateway/tools/task"
)

// BenchmarkQuotas measures how well a quota protects other clients. A neighbour writes 500 records of
// 1 KB per second: first alone, and then beside a tenant that produces or consumes ten times the quota,
// each without and with that quota.
func BenchmarkQuotas(b *testing.B) {
	load := quotaLoad{Quota: 4 << 20, Duration: 8 * time.Second}
	for b.Loop() {
		phases, err := measureQuotas(b.Context(), benchBroker(b, 4), load)
		if err != nil {
			b.Fatal(err)
		}
		for _, p := range phases {
			b.Logf("tenant %-8s limited %-5v %5.1f MiB/s; neighbour's p50 %.2f ms, p99 %.2f ms",
				p.Tenant, p.Limited, p.BytesPerSecond/(1<<20), p.P50Millis, p.P99Millis)
			if err := p.Check(load.Quota); err != nil {
				b.Error(err)
			}
		}
	}
}

// quotaLoad describes a benchmark of client quotas.
type quotaLoad struct {
	Quota    int64
	Duration time.Duration // of each measurement
}

// quotaPhase is the result of one phase. The tenant is the client that offers too much.
type quotaPhase struct {
	Tenant  string // idle, produces or consumes
	Limited bool
	// BytesPerSecond counts the values of the tenant's records.
	BytesPerSecond float64
	Errors         int64
	Rebalances     int32
	// These are the latencies of the neighbour's writes.
	P50Millis float64
	P99Millis float64
}

const (
	// quotaOverload is how many times its quota the tenant offers.
	quotaOverload = 10
	// quotaWarmup precedes each measurement, and uses up the quota's burst.
	quotaWarmup = 2 * time.Second
	// neighbourInterval is the time between two records of the neighbour.
	neighbourInterval = 2 * time.Millisecond
	// tenantSession is the shortest session timeout that brokers allow by default.
	tenantSession = 6 * time.Second

	tenantName     = "tenant"
	neighbourTopic = "neighbour"
)

// Check returns an error if the tenant had errors or rebalances, or missed its quota by more than 10 %.
func (p quotaPhase) Check(quota int64) error {
	switch share := p.BytesPerSecond / float64(quota); {
	case p.Errors > 0 || p.Rebalances > 0:
		return fmt.Errorf("the tenant that %s had %d errors and %d rebalances", p.Tenant, p.Errors, p.Rebalances)
	case p.Limited && math.Abs(share-1) > 0.1:
		return fmt.Errorf("the tenant that %s got %.0f %% of its quota", p.Tenant, 100*share)
	}
	return nil
}

// tenant is a client that offers a rate, and counts what it gets.
type tenant struct {
	*client.Client
	offered       float64 // bytes per second
	bytes, errors atomic.Int64
	rebalances    atomic.Int32
}

// measureQuotas measures a neighbour's latency alone, and beside a tenant that produces and then
// consumes, each without and with a quota.
func measureQuotas(ctx context.Context, b *experiment.Broker, load quotaLoad) (phases []quotaPhase, err error) {
	neighbour, err := client.New(client.WithBroker(b.Gateway), client.WithLinger(0))
	if err != nil {
		return nil, err
	}
	defer neighbour.Close()
	for _, topic := range []string{experiment.Topic, neighbourTopic} {
		if _, err := neighbour.CreateTopic(ctx, topic, b.Partitions, nil); err != nil {
			return nil, err
		}
	}
	for _, step := range []struct {
		quotaPhase
		run func(*tenant, context.Context) error
	}{
		{quotaPhase{Tenant: "idle"}, func(*tenant, context.Context) error { return nil }},
		{quotaPhase{Tenant: "produces"}, (*tenant).produce},
		{quotaPhase{Tenant: "produces", Limited: true}, (*tenant).produce},
		{quotaPhase{Tenant: "consumes"}, (*tenant).consume},
		{quotaPhase{Tenant: "consumes", Limited: true}, (*tenant).consume},
	} {
		change := client.QuotaChange{Entity: client.QuotaEntity{ClientID: tenantName}}
		if step.Limited {
			change.Set = map[string]float64{client.ProducerByteRate: float64(load.Quota), client.ConsumerByteRate: float64(load.Quota)}
		} else {
			change.Unset = []string{client.ProducerByteRate, client.ConsumerByteRate}
		}
		if err := neighbour.AlterQuotas(ctx, change); err != nil {
			return nil, err
		}
		if err := measureTenant(ctx, b, load, neighbour, step.run, &step.quotaPhase); err != nil {
			return nil, err
		}
		phases = append(phases, step.quotaPhase)
	}
	return phases, nil
}

func measureTenant(ctx context.Context, b *experiment.Broker, load quotaLoad, neighbour *client.Client,
	run func(*tenant, context.Context) error, result *quotaPhase) (err error) {
	t := &tenant{offered: float64(quotaOverload * load.Quota)}
	// Errors that the client retries count too.
	t.Client, err = client.New(client.WithBroker(b.Gateway), client.WithClientName(tenantName),
		client.WithTrouble(func(_ string, _ int32, err error) { t.countError(err) }))
	if err != nil {
		return err
	}
	defer t.Close()
	running, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- run(t, running) }()
	_, warmupErr := writeSteadily(ctx, neighbour, quotaWarmup)
	before, began := t.bytes.Load(), time.Now()
	latencies, err := writeSteadily(ctx, neighbour, load.Duration)
	result.BytesPerSecond = float64(t.bytes.Load()-before) / time.Since(began).Seconds()
	result.Errors, result.Rebalances = t.errors.Load(), t.rebalances.Load()
	stop()
	if tenantErr := <-ended; !errors.Is(tenantErr, context.Canceled) {
		err = cmp.Or(err, tenantErr)
	}
	if err = cmp.Or(warmupErr, err); err != nil {
		return err
	}
	slices.Sort(latencies)
	result.P50Millis = 1000 * latencies[len(latencies)/2].Seconds()
	result.P99Millis = 1000 * latencies[len(latencies)*99/100].Seconds()
	return nil
}

// writeSteadily produces the neighbour's records on a fixed schedule, without waiting for earlier ones.
// It returns the time from each send to its acknowledgement.
func writeSteadily(ctx context.Context, c *client.Client, d time.Duration) ([]time.Duration, error) {
	latencies := make([]time.Duration, d/neighbourInterval+1)
	errs, value, began := make([]error, len(latencies)), make([]byte, experiment.RecordBytes), time.Now()
	var pending sync.WaitGroup
	for i := range latencies {
		if err := task.Sleep(ctx, time.Until(began.Add(time.Duration(i)*neighbourInterval))); err != nil {
			return nil, err
		}
		sent := time.Now()
		pending.Add(1)
		if err := c.Produce(ctx, &client.Record{Topic: neighbourTopic, Value: value}, func(_ *client.Record, err error) {
			latencies[i], errs[i] = time.Since(sent), err
			pending.Done()
		}); err != nil {
			return nil, err
		}
	}
	pending.Wait()
	return latencies, cmp.Or(errs...)
}

func (t *tenant) countError(err error) {
	if err != nil {
		t.errors.Add(1)
	}
}

// pace waits until the offered rate allows more than the given bytes since began.
func (t *tenant) pace(ctx context.Context, began time.Time, bytes int64) error {
	if ahead := time.Duration(float64(bytes)/t.offered*float64(time.Second)) - time.Since(began); ahead > time.Millisecond {
		return task.Sleep(ctx, ahead)
	}
	return ctx.Err()
}

func (t *tenant) produce(ctx context.Context) (err error) {
	value, began := make([]byte, experiment.RecordBytes), time.Now()
	acknowledged := func(_ *client.Record, err error) {
		if t.countError(err); err == nil {
			t.bytes.Add(experiment.RecordBytes)
		}
	}
	for sent := int64(0); err == nil; sent += experiment.RecordBytes {
		if err = t.pace(ctx, began, sent); err == nil {
			err = t.Produce(ctx, &client.Record{Topic: experiment.Topic, Value: value}, acknowledged)
		}
	}
	return err
}

// consume reads the topic from its start, in a new group.
func (t *tenant) consume(ctx context.Context) error {
	group, err := t.Group(ctx, fmt.Sprint(tenantName, time.Now().UnixNano()), []string{experiment.Topic},
		client.GroupSession(tenantSession),
		client.GroupRevoked(func(map[string][]int32, bool) { t.rebalances.Add(1) }))
	if err != nil {
		return err
	}
	for began := time.Now(); err == nil; err = t.pace(ctx, began, t.bytes.Load()) {
		fetches := group.Poll(ctx)
		t.countError(fetches.Err())
		t.bytes.Add(int64(fetches.Len()) * experiment.RecordBytes)
	}
	return cmp.Or(group.Close(), err)
}
