package actors

import (
	"errors"
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// This file has what a pull (partition_pull.go) and a repair (partition_repair_compacted.go) share:
// both replace a replica's compacted segments with copies from a peer.

// segmentTransfer is the state of those copies in one life of a partition.
type segmentTransfer struct {
	pull     *pull     // nil unless a snapshot waits for compacted segments
	download *download // nil unless one is running
}

// cancel ends the transfers of a life that is ending.
func (t *segmentTransfer) cancel() {
	t.pull = nil
	t.download.end(errJobCanceled)
}

// maxTransferDelay is the longest time between two attempts. It is longer than the hold that an attempt
// puts on the leader's compaction, so a transfer that keeps failing does not stop compaction.
const maxTransferDelay = 20 * time.Second

// transferDelay returns the back-off after a number of failed attempts.
func transferDelay(l Limits, failures int) time.Duration {
	return min(l.RestartDelay<<min(failures-1, 16), maxTransferDelay)
}

// logOpen reports whether the partition has a running or a quarantined replica.
func (p *partition) logOpen() bool { return p.running() || p.phase == phaseQuarantined }

// inActor returns a completion for any goroutine that calls f in the actor, unless the life has ended.
func inActor[R any](p *partition, f func(R, error)) resultCompletion[R] {
	s, self, instance := p.shared, p.self, p.instance
	return func(result R, err error) {
		s.send(self, resume{instance: instance, do: func() { f(result, err) }})
	}
}

// requestManifest requests a peer's manifest. done runs in the actor, unless the life has ended.
func (p *partition) requestManifest(node id.Node, done func(manifestResponse, error)) {
	p.peers.to(node).request(p.partition, &manifestRequest{done: inActor(p, done)})
}

// checkSegment opens a segment and checks its footer, or with full set all its checksums.
func checkSegment(files compaction.Files, s compaction.Segment, full bool) error {
	file, err := files.Open(s)
	if err != nil {
		return partitions.AsDamage(err)
	}
	defer file.Close()
	if full {
		err = compaction.Verify(file, s)
	} else {
		_, err = compaction.ReadIndex(file, s)
	}
	return partitions.AsDamage(err)
}

// findMissing calls done with the segments of which this replica has no usable file. With a nil
// intact it reads only footers. Otherwise it verifies the segments that are not in intact, and adds
// the good ones. Each segment is a job of its own, so that reads for clients get their turn. done is
// not called if the life ends.
func (p *partition) findMissing(segments []compaction.Segment, intact map[compaction.Segment]bool, done func([]compaction.Segment)) {
	var missing []compaction.Segment
	var next func()
	next = func() {
		for len(segments) > 0 && intact[segments[0]] {
			segments = segments[1:]
		}
		if len(segments) == 0 {
			done(missing)
			return
		}
		s := segments[0]
		segments = segments[1:]
		p.runJob(WorkBackground, "check a compacted segment", func(j job) error {
			return checkSegment(partitions.StoreOf(j.log), s, intact != nil)
		}, func(err error) {
			switch {
			case !p.logOpen():
				return
			case err != nil:
				missing = append(missing, s)
			case intact != nil:
				intact[s] = true
			}
			next()
		})
	}
	next()
}

// adopt downloads the missing segments of a peer's manifest and then installs it. done is not called
// if the life ends.
func (p *partition) adopt(node id.Node, m *compaction.Manifest, missing []compaction.Segment, done func(error)) {
	need := (&compaction.Manifest{Segments: missing}).Bytes()
	if space, reserve := p.space.space(); need > 0 && space.Total > 0 && space.Free-need < reserve {
		done(fmt.Errorf("%w: the compacted segments need %d bytes, but %s has only %d bytes free above the disk reserve",
			partitions.ErrDiskFull, need, space.Directory, max(space.Free-reserve, 0)))
		return
	}
	p.startDownload(node, missing, false, func(err error) {
		switch {
		case !p.logOpen():
		case err != nil:
			done(err)
		default:
			p.installManifest(m, done)
		}
	})
}

// installManifest replaces the replica's manifest. done is not called if the life ends, which it does
// if the outcome is unknown.
func (p *partition) installManifest(m *compaction.Manifest, done func(error)) {
	own := *m
	own.Partition = p.partition // an empty manifest has none
	p.runJob(WorkWrite, "install a manifest", func(j job) error {
		store := partitions.StoreOf(j.log)
		return store.Install(store.Manifest(), &own)
	}, func(err error) {
		switch {
		case !p.logOpen():
		case errors.Is(err, partitions.ErrPoisoned):
			p.fail(err)
		default:
			done(err)
		}
	})
}
