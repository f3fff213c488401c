package experiment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/tools/task"
)

// QuotaLoad describes a benchmark of client quotas.
type QuotaLoad struct {
	Quota    int64         `json:"quota_bytes_per_second"`
	Duration time.Duration `json:"-"` // of each measurement
}

// QuotaPhase is the result of one phase. The tenant is the client that offers too much.
type QuotaPhase struct {
	Tenant  string `json:"tenant"` // idle, produces or consumes
	Limited bool   `json:"limited"`
	// BytesPerSecond counts the values of the tenant's records.
	BytesPerSecond float64 `json:"bytes_per_second"`
	Errors         int64   `json:"errors"`
	Rebalances     int32   `json:"rebalances"`
	// These are the latencies of the neighbour's writes.
	P50Millis float64 `json:"neighbour_p50_ms"`
	P99Millis float64 `json:"neighbour_p99_ms"`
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

	tenantName = "tenant"
)

// Check returns an error if the tenant had errors or rebalances, or missed its quota by more than 10 %.
func (p QuotaPhase) Check(quota int64) error {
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

// MeasureQuotas measures a neighbour's latency alone, and beside a tenant that produces and then
// consumes, each without and with a quota.
func (b *Broker) MeasureQuotas(ctx context.Context, load QuotaLoad) (phases []QuotaPhase, err error) {
	neighbour, err := client.New(client.WithBroker(b.Gateway), client.WithLinger(0))
	if err != nil {
		return nil, err
	}
	defer neighbour.Close()
	for _, topic := range []string{measuredTopic, neighbourTopic} {
		if _, err := neighbour.CreateTopic(ctx, topic, b.Partitions, nil); err != nil {
			return nil, err
		}
	}
	for _, step := range []struct {
		QuotaPhase
		run func(*tenant, context.Context) error
	}{
		{QuotaPhase{Tenant: "idle"}, func(*tenant, context.Context) error { return nil }},
		{QuotaPhase{Tenant: "produces"}, (*tenant).produce},
		{QuotaPhase{Tenant: "produces", Limited: true}, (*tenant).produce},
		{QuotaPhase{Tenant: "consumes"}, (*tenant).consume},
		{QuotaPhase{Tenant: "consumes", Limited: true}, (*tenant).consume},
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
		if err := b.measureTenant(ctx, load, neighbour, step.run, &step.QuotaPhase); err != nil {
			return nil, err
		}
		phases = append(phases, step.QuotaPhase)
	}
	return phases, nil
}

func (b *Broker) measureTenant(ctx context.Context, load QuotaLoad, neighbour *client.Client,
	run func(*tenant, context.Context) error, result *QuotaPhase) (err error) {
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
	errs, value, began := make([]error, len(latencies)), make([]byte, RecordBytes), time.Now()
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
	value, began := make([]byte, RecordBytes), time.Now()
	acknowledged := func(_ *client.Record, err error) {
		if t.countError(err); err == nil {
			t.bytes.Add(RecordBytes)
		}
	}
	for sent := int64(0); err == nil; sent += RecordBytes {
		if err = t.pace(ctx, began, sent); err == nil {
			err = t.Produce(ctx, &client.Record{Topic: measuredTopic, Value: value}, acknowledged)
		}
	}
	return err
}

// consume reads the topic from its start, in a new group.
func (t *tenant) consume(ctx context.Context) error {
	group, err := t.Group(ctx, fmt.Sprint(tenantName, time.Now().UnixNano()), []string{measuredTopic},
		client.GroupSession(tenantSession),
		client.GroupRevoked(func(map[string][]int32, bool) { t.rebalances.Add(1) }))
	if err != nil {
		return err
	}
	for began := time.Now(); err == nil; err = t.pace(ctx, began, t.bytes.Load()) {
		fetches := group.Poll(ctx)
		t.countError(fetches.Err())
		t.bytes.Add(int64(fetches.Len()) * RecordBytes)
	}
	return cmp.Or(group.Close(), err)
}
