package actors

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"troupe/partitions"
	"troupe/partitions/compaction"
)

const (
	// pullPatience is how long a pull keeps retrying without a new request from the replica. A leader
	// that still needs it repeats its snapshot every partitions.SnapshotTicks.
	pullPatience = 3 * partitions.SnapshotTicks * tickTime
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
	partitions.Pull               // the replica's newest request
	requested       time.Duration // when that came, as Moment.Elapsed
	began           time.Duration
	failures        int // failed attempts in a row
	// attempt numbers the attempts. While waiting is set, the current one waits for a manifest or a
	// timer, and another may replace it.
	attempt int
	waiting bool
}

// startPull handles Outbox.Pull.
func (p *partition) startPull(want partitions.Pull) {
	u, now := p.transfer.pull, p.seams.Clock.Now().Elapsed
	if u == nil {
		u = &pull{Pull: want, requested: now, began: now}
		p.transfer.pull = u
		p.log.Info("copying compacted segments from the leader",
			"partition", p.title(p.partition), "broker", want.Node.String(), "offset", int64(want.End))
		p.suspendCompaction(func() { p.attemptPull(u) })
		return
	}
	moved := want.Node != u.Node
	u.Pull, u.requested = want, now
	switch {
	case moved && u.waiting:
		p.attemptPull(u)
	case moved:
		p.transfer.download.end(errNewSource)
	}
}

func (p *partition) attemptPull(u *pull) {
	switch {
	case p.transfer.pull != u:
		return
	case partitions.ManifestOf(p.life.log).Through >= u.End:
		p.log.Info("copied compacted segments", "partition", p.title(p.partition),
			"duration", p.seams.Clock.Now().Elapsed-u.began)
		p.endPull()
		return
	}
	u.attempt++
	u.waiting = true
	attempt, node := u.attempt, u.Node
	p.requestManifest(node, func(resp manifestResponse, err error) {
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
			p.pullAttempted(u, err)
			return
		}
		p.findMissing(resp.manifest.Segments, nil, func(missing []compaction.Segment) {
			if u.Node != node {
				p.pullAttempted(u, errNewSource)
				return
			}
			p.adopt(node, resp.manifest, missing, func(err error) { p.pullAttempted(u, err) })
		})
	})
}

// pullAttempted continues after an attempt. A newer snapshot may need more than it has installed.
func (p *partition) pullAttempted(u *pull, err error) {
	if err == nil || errors.Is(err, errNewSource) {
		p.attemptPull(u)
		return
	}
	if p.seams.Clock.Now().Elapsed-u.requested > pullPatience {
		p.log.Info("stopped copying compacted segments: no leader has requested the copy recently",
			"partition", p.title(p.partition), "reason", err)
		p.sweepPulled(p.endPull)
		return
	}
	if u.failures++; u.failures >= pullWarnAfter && p.readProblem() == "" {
		p.log.Warn("cannot copy compacted segments", "partition", p.title(p.partition), "reason", err,
			"next", "the copy is retried automatically")
		p.setProblem(pullProblem + err.Error())
	} else if strings.HasPrefix(p.readProblem(), pullProblem) {
		p.setProblem(pullProblem + err.Error())
	}
	backOff := func() {
		u.waiting = true
		attempt := u.attempt
		p.after(transferDelay(p.limits, u.failures), func() {
			if u.attempt == attempt {
				p.attemptPull(u)
			}
		})
	}
	if errors.Is(err, partitions.ErrDiskFull) {
		p.sweepPulled(backOff) // the space may be taken by segments of a manifest that is gone
		return
	}
	backOff()
}

// sweepPulled removes the segments that were copied but not installed, and then calls next.
func (p *partition) sweepPulled(next func()) {
	p.runJob(WorkBackground, "remove copied segments", func(j job) error {
		return partitions.StoreOf(j.log).Sweep()
	}, func(error) { // a later sweep or the next opening removes what is left
		if p.running() {
			next()
		}
	})
}

func (p *partition) endPull() {
	p.transfer.pull = nil
	if strings.HasPrefix(p.readProblem(), pullProblem) {
		p.complain(p.flaw())
	}
	p.resumeCompaction()
}
