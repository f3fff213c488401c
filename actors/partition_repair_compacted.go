package actors

import (
	"errors"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// compactedRepair restores the compacted segments of a quarantined replica, before its entries. Each
// round tries, in this order:
//
//  1. to fetch each damaged segment from any peer that has a file of that name;
//  2. to adopt the whole set of a peer that is compacted at least as far as the log requires.
//
// Nothing is removed until a complete and verified set is installed.
type compactedRepair struct {
	verified bool                        // the manifest and all its segments have been verified
	intact   map[compaction.Segment]bool // the files that were verified or committed in this instance
	failures int                         // consecutive failed rounds
	// confirming is set once a replacement was requested: see requestReplacement.
	confirming bool
}

// replaceAfterRounds is the number of failed rounds, about a minute, after which a replica that
// finds no source requests its replacement. Peers that are only a compaction pass behind have
// usually caught up by then.
const replaceAfterRounds = 10

// manifestFile is partitions.Damage.File for a missing or corrupt manifest.
const manifestFile = "manifest"

// requiredEnd returns the compacted end that a log relied on when it was opened.
func requiredEnd(log partitions.Log) id.Offset {
	found := log.Recovered()
	switch newest := found.Newest; {
	case found.Base != nil:
		return found.Base.RequiredEnd
	case newest == nil:
		return 0
	case partitions.ManifestOf(log).Through > 0:
		return partitions.ManifestOf(log).Through
	case newest.Compaction.Through > 0 || newest.RequiredEnd > 0:
		return max(newest.NextOffset, newest.RequiredEnd) // the log is never trimmed past a checkpoint
	}
	return 0
}

// manifestUsable reports whether a quarantined log has a manifest that covers its trimmed entries.
func manifestUsable(log partitions.Log) bool {
	return partitions.ManifestOf(log).Through >= requiredEnd(log)
}

// sources returns the brokers that may have a replica. During a move, the leader need not be
// in the assignment.
func (r *logRepair) sources() []id.Node {
	nodes := r.host.others()
	if leader, _ := r.leaders.leader(r.partition); leader != 0 && leader != r.shared.node && !slices.Contains(nodes, leader) {
		nodes = append(nodes, leader)
	}
	return nodes
}

// repairCompacted runs one round.
func (r *logRepair) repairCompacted() {
	c, log := &r.compacted, r.host.active().log
	if c.intact == nil {
		c.intact = map[compaction.Segment]bool{}
	}
	if !manifestUsable(log) {
		r.adoptFromAny(r.sources(), nil)
		return
	}
	own := partitions.ManifestOf(log)
	r.transfer.findMissing(own.Segments, c.intact, func(damaged []compaction.Segment) {
		if len(damaged) > 0 && c.failures == 0 {
			r.log.Info("repairing damaged compacted segments from peers",
				"partition", r.title(r.partition), "segments", len(damaged), "first", damaged[0].Name())
		}
		r.replaceSegments(damaged, r.sources(), func() {
			damage := log.Recovered().Damage
			switch {
			case slices.ContainsFunc(damaged, func(s compaction.Segment) bool { return !c.intact[s] }):
				r.adoptFromAny(r.sources(), nil)
			case own.Through > 0 || damage != nil && damage.File == manifestFile:
				// This makes the names of new files durable, and rewrites a damaged manifest.
				r.transfer.installManifest(own, r.compactedRoundEnded)
			default:
				r.compactedRoundEnded(nil)
			}
		})
	})
}

// replaceSegments tries each source in turn for each segment, and then calls done.
func (r *logRepair) replaceSegments(segments []compaction.Segment, sources []id.Node, done func()) {
	switch {
	case len(segments) == 0:
		done()
		return
	case len(sources) == 0:
		r.replaceSegments(segments[1:], r.sources(), done)
		return
	}
	r.transfer.startDownload(sources[0], segments[:1], true, func(err error) {
		switch {
		case !r.host.inQuarantine():
		case err != nil:
			r.replaceSegments(segments, sources[1:], done)
		default:
			r.compacted.intact[segments[0]] = true
			r.replaceSegments(segments[1:], r.sources(), done)
		}
	})
}

// errNoSource ends a round in which no peer offered a sufficient manifest.
var errNoSource = errors.New("no reachable replica has compacted segments up to the required offset")

// adoptFromAny tries to adopt the set of each source in turn. failure is why an earlier one failed.
func (r *logRepair) adoptFromAny(sources []id.Node, failure error) {
	if len(sources) == 0 {
		if failure == nil {
			failure = errNoSource
		}
		r.compactedRoundEnded(failure)
		return
	}
	r.transfer.requestManifest(sources[0], func(resp manifestResponse, err error) {
		if err != nil || resp.manifest.Through < requiredEnd(r.host.active().log) {
			r.adoptFromAny(sources[1:], failure)
			return
		}
		r.transfer.findMissing(resp.manifest.Segments, r.compacted.intact, func(missing []compaction.Segment) {
			r.transfer.adopt(sources[0], resp.manifest, missing, func(err error) {
				if err != nil {
					r.adoptFromAny(sources[1:], err)
					return
				}
				r.log.Info("replaced damaged compacted segments with those of a peer",
					"partition", r.title(r.partition), "broker", sources[0].String())
				r.compactedRoundEnded(nil)
			})
		})
	})
}

func (r *logRepair) compactedRoundEnded(err error) {
	c := &r.compacted
	c.verified = err == nil
	if c.verified {
		c.failures, r.busy = 0, false
		r.advance()
		return
	}
	c.failures++
	if c.failures >= pullWarnAfter {
		r.host.reportProblem(fmt.Sprintf("quarantined, and its compacted segments cannot be repaired yet: %v; cause of the "+
			"quarantine: %v",
			err, r.host.active().quarantine))
	}
	if c.failures >= replaceAfterRounds && err == errNoSource {
		r.requestReplacement()
	}
	r.host.after(transferDelay(r.limits, c.failures), func() {
		r.busy = false
		r.advance()
	})
}

// requestReplacement asks the catalog to replace this replica, which deletes its files. Compacted
// segments may be the last good copy of their records, so a replica that has any first waits until
// a leader has verified all of its own.
func (r *logRepair) requestReplacement() {
	c, log := &r.compacted, r.host.active().log
	switch {
	case log == nil || log.Compacted() == nil || max(requiredEnd(log), partitions.ManifestOf(log).Through) == 0:
		r.host.reportLost()
	case !c.confirming:
		c.confirming = true
		r.confirmLeader(r.sources(), 1)
	}
}

// confirmLeader looks for a leader among the sources, and has it verify its compacted segments.
func (r *logRepair) confirmLeader(sources []id.Node, round int) {
	if len(sources) == 0 {
		r.host.after(transferDelay(r.limits, round), func() { r.confirmLeader(r.sources(), round+1) })
		return
	}
	next := func() { r.confirmLeader(sources[1:], round) }
	r.transfer.requestManifest(sources[0], func(resp manifestResponse, err error) {
		if err != nil || !resp.leader {
			next()
			return
		}
		r.confirmSegments(sources[0], resp.manifest.Segments, next)
	})
}

func (r *logRepair) confirmSegments(leader id.Node, segments []compaction.Segment, failed func()) {
	if len(segments) == 0 {
		r.host.reportLost()
		return
	}
	r.peers.to(leader).request(r.partition, &chunkRequest{segment: segments[0], done: inActor(r.host, func(_ []byte, err error) {
		switch {
		case errors.Is(err, partitions.ErrThrottled):
			r.host.after(tickTime, func() { r.confirmSegments(leader, segments, failed) })
		case err != nil:
			failed()
		default:
			r.confirmSegments(leader, segments[1:], failed)
		}
	})})
}
