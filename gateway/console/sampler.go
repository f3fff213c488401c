package console

import (
	"context"
	"errors"
	"math"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const (
	sampleInterval = 10 * time.Second
	// overLimitPause is how long a metric is not sampled after the cluster proved too large for it.
	overLimitPause = 5 * time.Minute
)

// Sample records throughput and consumer lag for the charts until ctx is done.
func (c *Console) Sample(ctx context.Context) {
	s := &sampler{Console: c, began: time.Now(), previous: time.Now()}
	ticker := time.NewTicker(sampleInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			s.sample(ctx, time.Now)
		case <-ctx.Done():
			return
		}
	}
}

// sampler measures the whole cluster. Pages filter its samples by the user's permissions.
type sampler struct {
	*Console
	ends map[id.Partition]endOffset // last known, of the partitions that exist
	// began is when ends was last empty, and previous is when it was last updated.
	began, previous time.Time
	// A metric is not sampled before these times: see overLimitPause.
	nextThroughput, nextLag time.Time
	cache                   sampleCache
}

type endOffset struct {
	offset id.Offset
	time   time.Time // zero if the offset is unknown
}

// sample adds one sample to each history. A measurement that fails leaves a gap.
func (s *sampler) sample(ctx context.Context, clock func() time.Time) {
	b := s.options.Broker()
	if b == nil {
		return
	}
	now := clock()
	b = s.cache.brokerFor(ctx, b)
	if !now.Before(s.nextThroughput) && !s.sampleThroughput(ctx, b, now) {
		s.nextThroughput = now.Add(overLimitPause)
	}
	if now := clock(); !now.Before(s.nextLag) && !s.sampleLag(ctx, b, now) {
		s.nextLag = now.Add(overLimitPause)
	}
}

// measure runs f with a session of its own, for at most one sample interval.
func (s *sampler) measure(ctx context.Context, b exchange.Broker, f func(context.Context, *conversation) error) error {
	ctx, cancel := context.WithTimeout(ctx, sampleInterval)
	defer cancel()
	session, err := openConversation(ctx, s.connConfig(b, access.Anybody()))
	if err != nil {
		return err
	}
	defer session.close()
	return f(ctx, session)
}

// sampleThroughput records how fast the end offsets grow. It returns false if the cluster is too large.
func (s *sampler) sampleThroughput(ctx context.Context, b exchange.Broker, now time.Time) bool {
	if _, n := b.Catalog().Count(); n > maxMeasuredPartitions {
		s.ends, s.began, s.previous = nil, now.Add(overLimitPause), time.Time{}
		s.throughput.overflow()
		return false
	}
	offsets, err := s.offsets(ctx, b)
	if err != nil {
		return s.throughput.add(now, nil, false)
	}
	rates, ends := map[seriesKey]float64{}, make(map[id.Partition]endOffset, len(offsets))
	for _, o := range offsets {
		p := id.Partition{Topic: o.TopicID, Number: o.Partition}
		last, listed := s.ends[p]
		if !listed && s.isNew(b.Catalog(), p) {
			last = endOffset{max(0, o.LogStart), s.previous}
		}
		known := !last.time.IsZero()
		switch {
		case o.HighWatermark != protocol.NoOffset:
			ends[p] = endOffset{o.LogEnd, now}
		default: // it is offline, and takes no writes
			ends[p] = last
		}
		if known {
			written := max(0, ends[p].offset-last.offset)
			if written >= id.MaxRecords { // a repair or recovery has left a gap
				written = 0
			}
			rates[seriesKey{topic: o.Topic}] += float64(written) / now.Sub(last.time).Seconds()
		}
	}
	s.ends, s.previous = ends, now
	return s.throughput.add(now, rates, true)
}

// offsets returns what allOffsets does. It needs no session if the bounds of all partitions are
// known.
func (s *sampler) offsets(ctx context.Context, b exchange.Broker) (all []protocol.ListedOffset, err error) {
	if sampled, ok := b.(*sampledBroker); ok {
		if all, ok = sampled.allOffsets(); ok {
			return all, nil
		}
	}
	err = s.measure(ctx, b, func(ctx context.Context, c *conversation) (err error) {
		all, err = allOffsets(ctx, c)
		return err
	})
	return all, err
}

// isNew reports whether a partition that the previous sample lacks was created since. An old topic can
// also appear, when it is undeleted or while this broker's catalog catches up. A new one may reach the
// catalog one sample late.
func (s *sampler) isNew(state *catalog.State, p id.Partition) bool {
	_, grown := s.ends[id.Partition{Topic: p.Topic}]
	t := state.Topics.At(p.Topic)
	return grown || t != nil && int64(t.Created) >= max(s.began.UnixMilli(), s.previous.Add(-sampleInterval).UnixMilli())
}

// sampleLag records the lag of each group in each topic. It returns false if there are too many.
func (s *sampler) sampleLag(ctx context.Context, b exchange.Broker, now time.Time) bool {
	resp := new(protocol.GroupLagResponse)
	err := s.measure(ctx, b, func(ctx context.Context, c *conversation) error {
		return c.request(ctx, &protocol.GroupLagRequest{}, resp)
	})
	if errors.Is(err, protocol.CodeInvalidRequest) { // beyond protocol.MaxLagRows
		s.lag.overflow()
		return false
	}
	lags := map[seriesKey]float64{}
	for _, g := range resp.Groups {
		for _, t := range g.Topics {
			key := seriesKey{g.Group, t.Topic}
			lags[key] = float64(t.Lag)
			if t.Unknown > 0 {
				lags[key] = math.NaN()
			}
		}
	}
	return s.lag.add(now, lags, err == nil && resp.Err == nil)
}
