package actors

import (
	"errors"
	"slices"

	"troupe/actors/internal/env"
	"troupe/actors/internal/scrub"
	"troupe/partitions"
	"troupe/partitions/id"
)

// lastCopyCheck reads all records of a replica that is about to become its partition's only one:
// see replica.Replica.VerificationDue. If it finds damage, the replica is repaired from those that
// are leaving, and the next instance starts over.
//
// Invariant: while busy, exactly one job or timer is pending.
type lastCopyCheck struct {
	featureBase
	host lastCopyHost
	busy bool
}

// lastCopyHost is what lastCopyCheck needs from its partition.
type lastCopyHost interface {
	featureHost
	scrubbed(bytes int64, err error)
}

func (c *lastCopyCheck) Reset() { c.busy = false }
func (c *lastCopyCheck) Start() { c.host.active().replica.RequireVerification() }

func (c *lastCopyCheck) Tick() {
	if c.busy || !c.host.running() {
		return
	}
	replica := c.host.active().replica
	if version, due := replica.VerificationDue(); due {
		c.log.Info("verifying the remaining replica before the others are removed", "partition", c.title(c.partition))
		c.busy = true
		c.advance(version, &logScan{through: replica.RaftStatus().Applied})
	}
}

// advance verifies the next segment, unless the assignment has changed.
func (c *lastCopyCheck) advance(version id.Offset, scan *logScan) {
	replica := c.host.active().replica
	if now, due := replica.VerificationDue(); !due || now != version {
		c.busy = false
		return
	}
	first := replica.RaftStatus().First
	var bytes int64
	c.host.runJob(env.WorkBackground, "verify the last copy", func(j env.Job) (err error) {
		bytes, err = scan.step(j.Log, first)
		return err
	}, func(err error) {
		switch {
		case !c.host.running():
		case err != nil:
			// A trim, a compaction pass or a pending write can fail a read for a moment.
			scan.failures++
			if errors.Is(err, partitions.ErrDamaged) || scan.failures == reportScanAfter {
				c.host.scrubbed(bytes, err)
			}
			c.host.after(c.limits.delay(scan.failures), func() { c.advance(version, scan) })
		case scan.done():
			c.busy = false
			replica.Verified(version)
		default:
			scan.failures = 0
			c.advance(version, scan)
		}
	})
}

// reportScanAfter is the number of consecutive failed reads after which the status shows the error.
const reportScanAfter = 10

// logScan is a position in a pass over a log's compacted segments, its closed segments, and then its
// active one.
type logScan struct {
	offset   id.Offset // in the compacted segments
	next     id.Index  // the first entry that is not verified
	through  id.Index  // later entries were applied after the scan began
	failures int       // since the last progress
}

func (s *logScan) done() bool { return s.next > s.through }

// step verifies about one segment of a log that starts at first. It does not advance after an error.
func (s *logScan) step(log partitions.Log, first id.Index) (bytes int64, err error) {
	manifest := partitions.ManifestOf(log)
	if i := manifest.Find(s.offset); s.next == 0 && i < len(manifest.Segments) {
		segment := manifest.Segments[i]
		if err = scrub.CheckSegment(log.Compacted(), segment, true); err == nil {
			s.offset = segment.Next
		}
		return segment.Size, err
	}
	next, bytes, err := log.Scrub(s.next)
	if err == nil && next == 0 { // a scrub skips the active segment
		next = max(s.next, first)
		if next <= s.through {
			var entries []partitions.Entry
			entries, err = log.Entries(next, s.through+1, maxEntriesBytes)
			next += id.Index(len(entries))
		}
	}
	if err == nil {
		s.next = next
	}
	return bytes, err
}

// leavingNodes returns the other nodes with a replica that is being removed, and has not lost its log.
func (p *partition) leavingNodes() (all []id.Node) {
	if p.newest == nil || p.newest.Load() == nil {
		return nil
	}
	a, _ := p.newest.Load().Assignment(p.partition)
	for _, r := range a.Leaving {
		if r.Node != p.shared.node && !slices.Contains(a.Ruined, r.Replica) {
			all = append(all, r.Node)
		}
	}
	return all
}
