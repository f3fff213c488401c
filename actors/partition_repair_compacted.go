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
	whole    bool                        // the manifest and all its segments have been verified
	intact   map[compaction.Segment]bool // the files that were verified or committed in this life
	failures int                         // rounds that did not make it whole
	// confirming is set once a replacement was requested: see requestReplacement.
	confirming bool
}

// replaceAfterRounds is after how many failed rounds, about a minute, a replica gives up its repair.
// Peers that are only a compaction pass behind have usually caught up by then.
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

// repairSources returns the brokers that may have a replica. During a move, the leader need not be
// in the assignment.
func (p *partition) repairSources() []id.Node {
	nodes := p.others()
	if leader, _ := p.leaders.leader(p.partition); leader != 0 && leader != p.shared.node && !slices.Contains(nodes, leader) {
		nodes = append(nodes, leader)
	}
	return nodes
}

// repairCompacted runs one round.
func (p *partition) repairCompacted() {
	r, log := &p.logRepair.compacted, p.life.log
	if r.intact == nil {
		r.intact = map[compaction.Segment]bool{}
	}
	if !manifestUsable(log) {
		p.adoptFromAny(p.repairSources(), nil)
		return
	}
	own := partitions.ManifestOf(log)
	p.findMissing(own.Segments, r.intact, func(damaged []compaction.Segment) {
		if len(damaged) > 0 && r.failures == 0 {
			p.log.Info("repairing damaged compacted segments from peers",
				"partition", p.title(p.partition), "segments", len(damaged), "first", damaged[0].Name())
		}
		p.replaceSegments(damaged, p.repairSources(), func() {
			damage := log.Recovered().Damage
			switch {
			case slices.ContainsFunc(damaged, func(s compaction.Segment) bool { return !r.intact[s] }):
				p.adoptFromAny(p.repairSources(), nil)
			case own.Through > 0 || damage != nil && damage.File == manifestFile:
				// This makes the names of new files durable, and rewrites a damaged manifest.
				p.installManifest(own, p.compactedRoundEnded)
			default:
				p.compactedRoundEnded(nil)
			}
		})
	})
}

// replaceSegments tries each source in turn for each segment, and then calls done.
func (p *partition) replaceSegments(segments []compaction.Segment, sources []id.Node, done func()) {
	switch {
	case len(segments) == 0:
		done()
		return
	case len(sources) == 0:
		p.replaceSegments(segments[1:], p.repairSources(), done)
		return
	}
	p.startDownload(sources[0], segments[:1], true, func(err error) {
		switch {
		case !p.logOpen():
		case err != nil:
			p.replaceSegments(segments, sources[1:], done)
		default:
			p.logRepair.compacted.intact[segments[0]] = true
			p.replaceSegments(segments[1:], p.repairSources(), done)
		}
	})
}

// errNoSource ends a round in which no peer offered a sufficient manifest.
var errNoSource = errors.New("no reachable replica has compacted segments up to the required offset")

// adoptFromAny tries to adopt the set of each source in turn. failure is why an earlier one failed.
func (p *partition) adoptFromAny(sources []id.Node, failure error) {
	if len(sources) == 0 {
		if failure == nil {
			failure = errNoSource
		}
		p.compactedRoundEnded(failure)
		return
	}
	p.requestManifest(sources[0], func(resp manifestResponse, err error) {
		if err != nil || resp.manifest.Through < requiredEnd(p.life.log) {
			p.adoptFromAny(sources[1:], failure)
			return
		}
		p.findMissing(resp.manifest.Segments, p.logRepair.compacted.intact, func(missing []compaction.Segment) {
			p.adopt(sources[0], resp.manifest, missing, func(err error) {
				if err != nil {
					p.adoptFromAny(sources[1:], err)
					return
				}
				p.log.Info("replaced damaged compacted segments with those of a peer",
					"partition", p.title(p.partition), "broker", sources[0].String())
				p.compactedRoundEnded(nil)
			})
		})
	})
}

func (p *partition) compactedRoundEnded(err error) {
	r := &p.logRepair.compacted
	if r.whole = err == nil; r.whole {
		r.failures, p.logRepair.busy = 0, false
		p.repairNext()
		return
	}
	if r.failures++; r.failures >= pullWarnAfter {
		p.complain(fmt.Sprintf("quarantined, and its compacted segments cannot be repaired yet: %v; cause of the "+
			"quarantine: %v",
			err, p.life.quarantine))
	}
	if r.failures >= replaceAfterRounds && err == errNoSource {
		p.requestReplacement()
	}
	p.after(transferDelay(p.limits, r.failures), func() {
		p.logRepair.busy = false
		p.repairNext()
	})
}

// requestReplacement asks the catalog to replace this replica, which deletes its files. Compacted
// segments may be the last good copy of their records, so a replica that has any first waits until
// a leader has verified all of its own.
func (p *partition) requestReplacement() {
	r, log := &p.logRepair.compacted, p.life.log
	switch {
	case partitions.StoreOf(log) == nil || max(requiredEnd(log), partitions.ManifestOf(log).Through) == 0:
		p.send(p.catalog, forgotten{replica: p.replica})
	case !r.confirming:
		r.confirming = true
		p.confirmLeader(p.repairSources(), 1)
	}
}

// confirmLeader looks for a leader among the sources, and has it verify its compacted segments.
func (p *partition) confirmLeader(sources []id.Node, round int) {
	if len(sources) == 0 {
		p.after(transferDelay(p.limits, round), func() { p.confirmLeader(p.repairSources(), round+1) })
		return
	}
	next := func() { p.confirmLeader(sources[1:], round) }
	p.requestManifest(sources[0], func(resp manifestResponse, err error) {
		if err != nil || !resp.leader {
			next()
			return
		}
		p.confirmSegments(sources[0], resp.manifest.Segments, next)
	})
}

func (p *partition) confirmSegments(leader id.Node, segments []compaction.Segment, failed func()) {
	if len(segments) == 0 {
		p.send(p.catalog, forgotten{replica: p.replica})
		return
	}
	p.peers.to(leader).request(p.partition, &chunkRequest{segment: segments[0], done: inActor(p, func(_ []byte, err error) {
		switch {
		case errors.Is(err, partitions.ErrThrottled):
			p.after(tickTime, func() { p.confirmSegments(leader, segments, failed) })
		case err != nil:
			failed()
		default:
			p.confirmSegments(leader, segments[1:], failed)
		}
	})})
}
