package admin

import (
	"cmp"
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
)

// compactedComparison compares one range of the replicas' compacted data. It first asks each replica
// for its compaction point, because only replicas at the same point hold the same records. If the
// digests of the range differ, it bisects the range to find the first offset that differs.
//
//	probe ──► first ──► rest ──► bisect ... ──► finish
type compactedComparison struct {
	*comparing
	point   partitions.RecordDigest // the newest compaction point among the replicas
	results []recordDigestResult    // parallel to compared
	// The digests in results cover the offsets in [from, until).
	from, until id.Offset
	// limit is the end of a range that starts at from and is known to differ, or 0.
	limit id.Offset
}

type recordDigestResult struct {
	partitions.RecordDigest
	err error
}

func comparePoints(a, b partitions.RecordDigest) int {
	return cmp.Or(cmp.Compare(a.Through, b.Through), cmp.Compare(a.Purged, b.Purged))
}

// request asks the replicas compared[lo:hi] for their digests, and then calls next.
func (c *compactedComparison) request(lo, hi int, maxBytes uint32, next func()) {
	arrived := c.await(hi-lo, next)
	for n, i := range c.compared[lo:hi] {
		result := &c.results[lo+n]
		c.host.DigestRecords(c.partition, c.placed[i], c.from, c.until, maxBytes,
			func(d partitions.RecordDigest, err error) {
				*result = recordDigestResult{d, err}
				arrived()
			})
	}
}

// probe requests the digest of an empty range, which returns only the compaction point.
func (c *compactedComparison) probe() {
	c.results = make([]recordDigestResult, len(c.compared))
	c.request(0, len(c.compared), 0, func() {
		c.from = max(c.req.FromOffset, c.result.LogStart)
		for _, r := range c.results {
			if r.err == nil && comparePoints(r.RecordDigest, c.point) > 0 {
				c.point = r.RecordDigest
			}
			c.from = max(c.from, r.Start)
		}
		c.result.CompactedEnd = c.point.Through
		c.exclude(len(c.compared))
		c.first()
	})
}

// exclude removes those of the first n replicas in compared whose results cannot be compared, and
// reports whether there were any.
func (c *compactedComparison) exclude(n int) bool {
	var kept []int
	for k, r := range c.results[:n] {
		switch i := c.compared[k]; {
		case errors.Is(r.err, partitions.ErrOffsetOutOfRange), r.err == nil && comparePoints(r.RecordDigest, c.point) > 0:
			c.result.Pending = true
			c.markUncompared(i, "its compacted data changed during the comparison")
		case r.err != nil:
			c.markUncompared(i, r.err.Error())
		case comparePoints(r.RecordDigest, c.point) < 0:
			c.result.Pending = true
			c.markUncompared(i, fmt.Sprintf("it has not finished the latest compaction pass "+
				"(compacted up to offset %d; another replica has reached offset %d)", r.Through, c.point.Through))
		default:
			kept = append(kept, i)
		}
	}
	excluded := len(kept) < n
	c.compared = append(kept, c.compared[n:]...)
	return excluded
}

// first lets one replica choose the end of the range.
func (c *compactedComparison) first() {
	c.results, c.until, c.limit = make([]recordDigestResult, len(c.compared)), c.point.Through, 0
	c.result.NextOffset = c.until
	switch {
	case len(c.compared) < 2:
		c.excludeAll("there is no other replica to compare it with")
		c.done(c.result)
	case c.from >= c.until:
		c.finish(make([]bool, len(c.compared)))
	default:
		c.request(0, 1, CompareBytes, c.rest)
	}
}

// rest requests the same range from the other replicas.
func (c *compactedComparison) rest() {
	if c.exclude(1) {
		c.first()
		return
	}
	d := c.results[0]
	c.until, c.result.NextOffset, c.result.Records, c.result.Bytes = d.Next, d.Next, d.Records, d.Bytes
	c.request(1, len(c.compared), 0, c.bisect)
}

func (c *compactedComparison) bisect() {
	if c.exclude(len(c.compared)) {
		c.first()
		return
	}
	sums := make([]partitions.Digest, len(c.results))
	for n, r := range c.results {
		sums[n].Sum = r.Sum
	}
	switch differs, same := partitions.Judge(sums); {
	case same && (c.limit == 0 || c.until == c.limit), !same && c.until == c.from+1:
		c.finish(differs)
		return
	case same:
		c.from = c.until
	default:
		c.limit = c.until
	}
	c.until = c.from + max((c.limit-c.from)/2, 1)
	c.request(0, len(c.compared), 0, c.bisect)
}

func (c *compactedComparison) finish(differs []bool) {
	for n, i := range c.compared {
		r := &c.result.Replicas[i]
		r.Verdict = partitions.VerdictEqual
		if differs[n] {
			r.Verdict, r.Offset = partitions.VerdictDiffers, c.from
		}
	}
	c.done(c.result)
}

// requireCompacted wraps the completion of a comparison whose client does not know about compacted
// data. The log alone does not show that the replicas of a compacted partition are equal.
func requireCompacted(done func(partitions.Comparison)) func(partitions.Comparison) {
	return func(c partitions.Comparison) {
		for i := range c.Replicas {
			if r := &c.Replicas[i]; c.CompactedEnd > 0 && c.Through >= c.End && r.Verdict == partitions.VerdictEqual {
				r.Verdict = partitions.VerdictUncompared
				r.Reason = "the partition is compacted, and this client cannot compare compacted data; upgrade the client"
			}
		}
		done(c)
	}
}
