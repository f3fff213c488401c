package backup

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// If the brokers cannot read tiered records, a backup omits them and continues with the local ones. An
// empty segment without a file stands for the range. Readers accept that (see openSegment), and the next
// backup copies the range as it does that of any lost file.

// fetchPurpose says why a batch is fetched.
type fetchPurpose int

const (
	forCopy fetchPurpose = iota
	forComparison
)

// storeWaits says how long a fetch waits for the object store.
var storeWaits = [...]time.Duration{forCopy: time.Minute, forComparison: 10 * time.Second}

// outageWait applies after outageFailures consecutive failures, so that an outage does not cost the
// full wait for each partition. Fewer failures may be due to single lost objects.
const outageWait, outageFailures = time.Second, workers

// tieredReads is what the partitions of one backup share about the object store.
type tieredReads struct {
	// failures counts by purpose, so that a store that is too slow for comparisons costs no records.
	failures [len(storeWaits)]atomic.Int64

	warnOfUnchecked, warnOfOmission sync.Once
}

// isStoreError reports whether a broker has named the object store as the cause of err.
func isStoreError(err error) bool {
	e, ok := errors.AsType[*protocol.Error](err)
	return ok && e.Details.ObjectStore
}

// fetchFor is fetch with a limit on the wait for the object store. For other causes, such as an
// election, it waits as long as fetch.
func (p *partitionCopy) fetchFor(ctx context.Context, purpose fetchPurpose, at id.Offset,
	maxBytes int) (*protocol.FetchedPartition, error) {
	if at >= p.tierEnd {
		return p.fetch(ctx, at, maxBytes)
	}
	wait, failures := storeWaits[purpose], &p.tier.failures[purpose]
	if failures.Load() >= outageFailures {
		wait = outageWait
	}
	limited, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	fetched, err := p.fetch(limited, at, maxBytes)
	if err != nil && !isStoreError(err) && limited.Err() != nil {
		fetched, err = p.fetch(ctx, at, maxBytes)
	}
	if isStoreError(err) {
		failures.Add(1)
	} else if err == nil {
		failures.Store(0)
	}
	return fetched, err
}

// omitTiered leaves out the tiered part of a range that cannot be read, and returns its empty segment.
func (p *partitionCopy) omitTiered(ctx context.Context, from, until id.Offset, cause error) (Segment, error) {
	described, err := p.describeLeader(ctx) // the tier end may have moved
	if err != nil {
		return Segment{}, err
	}
	if described.Tier == nil || described.Tier.End <= from {
		return Segment{}, cause
	}
	s := Segment{First: from, Next: min(described.Tier.End, until)}
	p.partition().omit(s.First, s.Next, OmittedObjectStore)
	p.tier.warnOfOmission.Do(func() {
		p.Observer.Warn(fmt.Sprintf("leaving out tiered records, which the next backup will try again: %v", cause))
	})
	return s, nil
}
