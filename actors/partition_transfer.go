package actors

import (
	"errors"
	"fmt"
	"time"

	"troupe/actors/internal/compacting"
	"troupe/actors/internal/env"
	"troupe/actors/internal/scrub"
	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// This file has the code that a pull (partition_pull.go) and a repair
// (partition_repair_compacted.go) share: both replace a replica's compacted segments with copies
// from a peer.

// segmentTransfer copies compacted segments from peers, and serves them to peers
// (partition_serve_compacted.go).
type segmentTransfer struct {
	featureBase
	host       transferHost
	compaction *compacting.Runner // suspended during a pull

	pull     *pull     // nil unless a snapshot waits for compacted segments
	download *download // nil unless one is running
}

// transferHost is what segment transfers need from their partition.
type transferHost interface {
	featureHost
	logOpen() bool
	steppingAside() bool
	notServingError() error
	reportProblem(problem string)
	checkpointProblem() string
}

func (t *segmentTransfer) Reset() { t.pull, t.download = nil, nil }

func (t *segmentTransfer) Stop() {
	t.pull = nil
	t.download.end(env.ErrJobCanceled)
}

// maxTransferDelay is the longest time between two attempts. It is longer than the hold that an attempt
// puts on the leader's compaction, so a transfer that keeps failing does not stop compaction.
const maxTransferDelay = 20 * time.Second

// transferDelay returns the back-off after a number of failed attempts.
func transferDelay(l Limits, failures int) time.Duration {
	return min(l.RestartDelay<<min(failures-1, 16), maxTransferDelay)
}

// requestManifest requests a peer's manifest. done runs in the actor, unless the instance has ended.
func (t *segmentTransfer) requestManifest(node id.Node, done func(manifestResponse, error)) {
	t.peers.to(node).request(t.partition, &manifestRequest{done: inActor(t.host, done)})
}

// findMissing calls done with the segments of which this replica has no usable file. With a nil
// intact it reads only footers. Otherwise it verifies the segments that are not in intact, and adds
// the good ones. Each segment is a job of its own, so that reads for clients get their turn. done is
// not called if the instance ends.
func (t *segmentTransfer) findMissing(segments []compaction.Segment, intact map[compaction.Segment]bool, done func([]compaction.Segment)) {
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
		t.host.runJob(env.WorkBackground, "check a compacted segment", func(j env.Job) error {
			return scrub.CheckSegment(j.Log.Compacted(), s, intact != nil)
		}, func(err error) {
			switch {
			case !t.host.logOpen():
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
// if the instance ends.
func (t *segmentTransfer) adopt(node id.Node, m *compaction.Manifest, missing []compaction.Segment, done func(error)) {
	need := (&compaction.Manifest{Segments: missing}).Bytes()
	space, reserve := t.space.space()
	space.Free += t.abandoned.bytes.Load() // they are deleted as the disk fills
	if need > 0 && space.Total > 0 && space.Free-need < reserve {
		done(fmt.Errorf("%w: the compacted segments need %d bytes, but %s has only %d bytes free above the disk reserve",
			partitions.ErrDiskFull, need, space.Directory, max(space.Free-reserve, 0)))
		return
	}
	t.startDownload(node, missing, false, func(err error) {
		switch {
		case !t.host.logOpen():
		case err != nil:
			done(err)
		default:
			t.installManifest(m, done)
		}
	})
}

// installManifest replaces the replica's manifest. If the outcome is unknown, it fails the
// instance. done is not called if the instance ends.
func (t *segmentTransfer) installManifest(m *compaction.Manifest, done func(error)) {
	own := *m
	own.Partition = t.partition // an empty manifest has none
	t.host.runJob(env.WorkWrite, "install a manifest", func(j env.Job) error {
		store := j.Log.Compacted()
		return store.Install(store.Manifest(), &own)
	}, func(err error) {
		switch {
		case !t.host.logOpen():
		case errors.Is(err, partitions.ErrPoisoned):
			t.host.fail(err)
		default:
			done(err)
		}
	})
}
