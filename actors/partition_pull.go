package actors

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/replica"
)

const (
	// pullTimeout is how long a pull keeps retrying without a new request from the replica. A leader
	// that still needs it repeats its snapshot every partitions.SnapshotTicks.
	pullTimeout = 3 * partitions.SnapshotTicks * tickTime
	// pullWarnAfter is the number of failed attempts in a row that is reported as a problem.
	pullWarnAfter = 5

	pullProblem = "cannot copy the compacted segments of the leader: "
)

// errNewSource ends a download from a broker that no longer leads.
var errNewSource = errors.New("another broker has sent a snapshot")

// pull fetches the compacted segments that a snapshot relies on. Compaction is suspended meanwhile.
//
//	request the manifest ──► find missing segments ──► download ──► install ──► resume compaction
//	        ▲                                                          │
//	        └─────────────────────── back off ◄────────────────────────┘ any error
type pull struct {
	replica.Pull               // the replica's newest request
	requested    time.Duration // when that came, as Moment.Elapsed
	began        time.Duration
	failures     int // failed attempts in a row
	// attempt numbers the attempts. While waiting is set, the current one waits for a manifest or a
	// timer, and another may replace it.
	attempt int
	waiting bool
}

// startPull handles Outbox.Pull.
func (t *segmentTransfer) startPull(want replica.Pull) {
	u, now := t.pull, t.seams.Clock.Now().Elapsed
	if u == nil {
		u = &pull{Pull: want, requested: now, began: now}
		t.pull = u
		t.log.Info("copying compacted segments from the leader",
			"partition", t.title(t.partition), "broker", want.Node.String(), "offset", int64(want.End))
		t.compaction.Suspend(func() { t.attemptPull(u) })
		return
	}
	moved := want.Node != u.Node
	u.Pull, u.requested = want, now
	switch {
	case moved && u.waiting:
		t.attemptPull(u)
	case moved:
		t.download.end(errNewSource)
	}
}

func (t *segmentTransfer) attemptPull(u *pull) {
	switch {
	case t.pull != u:
		return
	case partitions.ManifestOf(t.host.active().log).Through >= u.End:
		t.log.Info("copied compacted segments", "partition", t.title(t.partition),
			"duration", t.seams.Clock.Now().Elapsed-u.began)
		t.endPull()
		return
	}
	u.attempt++
	u.waiting = true
	attempt, node := u.attempt, u.Node
	t.requestManifest(node, func(resp manifestResponse, err error) {
		if u.attempt != attempt {
			return
		}
		u.waiting = false
		if err == nil && resp.manifest.Through < u.End {
			err = fmt.Errorf("broker %v has compacted segments only up to offset %d, but the snapshot that it sent "+
				"requires segments up to offset %d",
				node, resp.manifest.Through, u.End)
		}
		if err != nil {
			t.pullAttempted(u, err)
			return
		}
		t.findMissing(resp.manifest.Segments, nil, func(missing []compaction.Segment) {
			if u.Node != node {
				t.pullAttempted(u, errNewSource)
				return
			}
			t.adopt(node, resp.manifest, missing, func(err error) { t.pullAttempted(u, err) })
		})
	})
}

// pullAttempted continues after an attempt. A newer snapshot may need more than it has installed.
func (t *segmentTransfer) pullAttempted(u *pull, err error) {
	if err == nil || errors.Is(err, errNewSource) {
		t.attemptPull(u)
		return
	}
	if t.seams.Clock.Now().Elapsed-u.requested > pullTimeout {
		t.log.Info("stopped copying compacted segments: no leader has requested the copy recently",
			"partition", t.title(t.partition), "reason", err)
		t.sweepPulled(t.endPull)
		return
	}
	u.failures++
	if u.failures >= pullWarnAfter && t.readProblem() == "" {
		t.log.Warn("cannot copy compacted segments", "partition", t.title(t.partition), "reason", err,
			"next", "the copy is retried automatically")
		t.setProblem(pullProblem + err.Error())
	} else if strings.HasPrefix(t.readProblem(), pullProblem) {
		t.setProblem(pullProblem + err.Error())
	}
	backOff := func() {
		u.waiting = true
		attempt := u.attempt
		t.host.after(transferDelay(t.limits, u.failures), func() {
			if u.attempt == attempt {
				t.attemptPull(u)
			}
		})
	}
	if errors.Is(err, partitions.ErrDiskFull) {
		t.sweepPulled(backOff) // the space may be taken by segments of a manifest that is gone
		return
	}
	backOff()
}

// sweepPulled removes the segments that were copied but not installed, and then calls next.
func (t *segmentTransfer) sweepPulled(next func()) {
	t.host.runJob(env.WorkBackground, "remove copied segments", func(j env.Job) error {
		return j.Log.Compacted().Sweep()
	}, func(error) { // a later sweep or the next opening removes what is left
		if t.host.running() {
			next()
		}
	})
}

func (t *segmentTransfer) endPull() {
	t.pull = nil
	if strings.HasPrefix(t.readProblem(), pullProblem) {
		t.host.reportProblem(t.host.checkpointProblem())
	}
	t.compaction.Resume()
}
