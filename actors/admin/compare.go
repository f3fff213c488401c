package admin

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/id"
)

// CompareBytes is how much payload each replica reads for one comparison. It reads at least one
// entry.
const CompareBytes = 4 << 20

// Compare compares one range of the logs of a partition's replicas. Each broker computes a digest
// of the same entries, outside the partition's actor. If the digests differ, a binary search finds
// the first entry that does. Compare keeps no state: the caller continues after the range, at its
// own pace.
//
// Errors: partitions.ErrUnknownTopic. A replica that cannot be compared has a reason in the result.
func (r Requests) Compare(p id.Partition, q partitions.Compare, done func(partitions.Comparison)) {
	a, found := r.host.Catalog().Assignment(p)
	if !found {
		done(partitions.Comparison{Err: fmt.Errorf("partition %v: %w", p, partitions.ErrUnknownTopic)})
		return
	}
	if q.Scope == partitions.CompareDefault {
		done = requireCompacted(done)
	}
	c := &comparing{host: r.host, partition: p, req: q, placed: a.Replicas, done: done}
	c.survey()
}

// comparing is one run of Compare. It gets the replicas' statuses, then their digests, and bisects
// if those differ.
//
//	survey ──► first ──► rest ──► bisect ... ──► end
//
// Invariant: left responses are outstanding, and each arrives once. A step's results are read only
// when all have arrived.
type comparing struct {
	host       Host
	partition  id.Partition
	req        partitions.Compare
	placed     []partitions.Placed
	done       func(partitions.Comparison)
	resurveyed bool // the survey was repeated because a log was trimmed meanwhile
	waited     bool // for followers to learn the commit index

	result   partitions.Comparison
	compared []int               // indexes into placed of the replicas that are compared
	digests  []partitions.Digest // parallel to compared
	lo, mid  id.Index            // the range being digested, inclusive
	hi       id.Index            // the first differing entry is in [lo, hi]; 0 while no difference is known

	mu   sync.Mutex
	left int
}

// await returns a function that calls then when it has been called n times.
func (c *comparing) await(n int, then func()) (arrived func()) {
	c.mu.Lock()
	c.left = n
	c.mu.Unlock()
	return func() {
		c.mu.Lock()
		c.left--
		last := c.left == 0
		c.mu.Unlock()
		if last {
			then()
		}
	}
}

// survey requests the status of every replica.
func (c *comparing) survey() {
	c.result = partitions.Comparison{Offset: -1, Replicas: make([]partitions.Compared, len(c.placed))}
	all := make([]partitions.Status, len(c.placed))
	arrived := c.await(len(c.placed), func() { c.surveyed(all) })
	for i, p := range c.placed {
		c.result.Replicas[i] = partitions.Compared{Placed: p, Offset: -1}
		c.host.DescribeReplica(c.partition, p, func(s partitions.Status) {
			all[i] = s
			arrived()
		})
	}
}

// commitWait is how long a follower may take to learn of a commit: until the next heartbeat, which
// waits one more tick to be sent with others.
const commitWait = (partitions.HeartbeatTicks + 2) * env.TickTime

// awaitsCommit reports whether a replica holds an entry that only another replica has applied so
// far. A comparison would leave that entry out, although it was acknowledged.
func awaitsCommit(all []partitions.Status) bool {
	var applied id.Index
	for _, s := range all {
		applied = max(applied, s.Applied)
	}
	return slices.ContainsFunc(all, func(s partitions.Status) bool { return s.Applied < min(applied, s.Last) })
}

// surveyed decides what is to be compared, and which replicas take part.
func (c *comparing) surveyed(all []partitions.Status) {
	if c.req.End == 0 && c.req.Scope != partitions.CompareCompacted && !c.waited && awaitsCommit(all) {
		c.waited = true
		c.host.After(commitWait, c.survey)
		return
	}
	c.compared = nil
	var statuses []partitions.Status
	tiered := false
	for i, s := range all {
		switch {
		case s.Role == partitions.RoleStopped && !c.host.Linked(c.placed[i].Node):
			c.markUncompared(i, "its broker is unreachable")
		case s.Role == partitions.RoleStopped || s.Role == partitions.RoleQuarantined:
			c.markUncompared(i, s.Problem)
		case s.Applied == 0:
			c.markUncompared(i, "it has no entries yet")
		default:
			c.compared, statuses = append(c.compared, i), append(statuses, s)
			c.result.CompactedEnd = max(c.result.CompactedEnd, s.Compaction.End)
			tiered = tiered || s.Tier.End > 0
		}
	}
	a := &c.result
	first, applied, start, watermark := partitions.Common(statuses)
	a.LogStart, a.HighWatermark = start, watermark
	a.From, a.End = max(first, c.req.From), applied
	if c.req.End != 0 {
		a.End = c.req.End
	}
	a.Through = a.End
	emptied := !slices.ContainsFunc(statuses, func(s partitions.Status) bool { return s.HighWatermark != start })
	switch {
	case len(statuses) < 2:
		c.excludeAll("there is no other replica to compare it with")
	case c.req.Scope == partitions.CompareCompacted:
		a.From, a.Through, a.End = 0, 0, 0
		compacted := &compactedComparison{comparing: c}
		if a.CompactedEnd == 0 { // there is no compacted data to probe
			compacted.first()
			return
		}
		compacted.probe()
		return
	case (a.CompactedEnd > 0 || tiered || emptied) && a.From > a.End && a.End <= applied:
		c.end(make([]bool, len(c.compared))) // compaction, tiering or a trim has removed these entries from a log
		return
	case first > applied:
		c.excludeAll(fmt.Sprintf("the replicas have no entry in common: one log starts at entry %d, and another ends "+
			"earlier, at entry %d",
			first, applied))
	case a.End > applied:
		c.excludeAll(fmt.Sprintf("cannot compare up to entry %d, because one replica's log now ends earlier, at entry "+
			"%d", a.End, applied))
	case a.From <= a.End:
		c.first()
		return
	}
	c.done(c.result)
}

// markUncompared marks a replica as not compared.
func (c *comparing) markUncompared(i int, reason string) {
	c.result.Replicas[i].Verdict, c.result.Replicas[i].Reason = partitions.VerdictUncompared, reason
}

func (c *comparing) excludeAll(reason string) {
	for _, i := range c.compared {
		c.markUncompared(i, reason)
	}
	c.compared = nil
}

// first gets a digest from one replica, which fixes the end of the range for the others.
func (c *comparing) first() {
	c.digests, c.lo, c.hi = make([]partitions.Digest, len(c.compared)), c.result.From, 0
	c.requestDigest(0, c.result.End, CompareBytes, c.await(1, func() {
		switch d := c.digests[0]; {
		case d.Err != nil:
			c.fail()
		default:
			c.result.Through, c.result.Offset, c.result.Bytes = d.Through, d.Offset, d.Bytes
			c.mid = d.Through
			c.rest(1)
		}
	}))
}

// rest requests the digest of the current range from the replicas from index n on.
func (c *comparing) rest(n int) {
	arrived := c.await(len(c.compared)-n, c.decide)
	for i := n; i < len(c.compared); i++ {
		c.requestDigest(i, c.mid, 0, arrived)
	}
}

func (c *comparing) requestDigest(i int, through id.Index, maxBytes uint32, arrived func()) {
	c.host.Digest(c.partition, c.placed[c.compared[i]], c.lo, through+1, maxBytes, func(d partitions.Digest) {
		c.digests[i] = d
		arrived()
	})
}

// fail excludes the replicas whose digest failed, and restarts with the others. If a log was
// trimmed meanwhile, it repeats the survey once.
func (c *comparing) fail() {
	failed := map[int]string{}
	for n, d := range c.digests {
		if errors.Is(d.Err, partitions.ErrOffsetOutOfRange) && !c.resurveyed {
			c.resurveyed = true
			c.survey()
			return
		}
		if d.Err != nil {
			failed[c.compared[n]] = d.Err.Error()
		}
	}
	for i, reason := range failed {
		c.markUncompared(i, reason)
	}
	c.compared = slices.DeleteFunc(c.compared, func(i int) bool { return failed[i] != "" })
	if len(c.compared) < 2 {
		c.excludeAll("there is no other replica to compare it with")
		c.done(c.result)
		return
	}
	c.first()
}

// decide compares the digests of [lo, mid]: first of the whole range, then of one half of the
// differing part, until that is one entry.
func (c *comparing) decide() {
	if slices.ContainsFunc(c.digests, func(d partitions.Digest) bool { return d.Err != nil }) {
		c.fail()
		return
	}
	switch differs, same := partitions.Judge(c.digests); {
	case same && (c.hi == 0 || c.mid == c.hi): // or the difference was repaired just now
		c.end(differs)
		return
	case !same && c.lo == c.mid:
		c.end(differs)
		return
	case same:
		c.lo = c.mid + 1
	default:
		c.hi = c.mid
	}
	c.mid = c.lo + (c.hi-c.lo)/2
	c.rest(0)
}

// end records for each compared replica whether it differs in the entry at mid, and completes the
// comparison.
func (c *comparing) end(differs []bool) {
	for n, i := range c.compared {
		r := &c.result.Replicas[i]
		r.Verdict = partitions.VerdictEqual
		if differs[n] {
			r.Verdict, r.Index, r.Offset = partitions.VerdictDiffers, c.mid, c.digests[n].Offset
			c.result.Through = c.mid
		}
	}
	c.done(c.result)
}
