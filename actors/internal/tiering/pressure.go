package tiering

import (
	"cmp"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/id"
)

// maxEarlyUploadInterval bounds UploadEarly.interval.
const maxEarlyUploadInterval = 10 * time.Minute

// Pressure starts uploads before their segments are full, when the records that wait for upload
// would fill the disk of any replica. It belongs to the ticker.
//
// Each disk has a budget for such records, which shrinks with its free space. The partitions that its
// own broker leads may use half of the free space, and the other brokers share the other half. So
// leaders need not coordinate, and segments are only as small as the disks require.
type Pressure struct {
	// fullSince has the monotonic time at which each full disk was first seen full.
	fullSince map[id.Node]time.Duration
}

// Backlog is a partition that this broker leads, with records that have left local retention.
type Backlog struct {
	Actor    *actor.PID
	Bytes    int64
	Replicas []partitions.Placed
}

// UploadEarly asks a leader to upload its backlog. See replica.Tiering.UploadEarly.
type UploadEarly struct {
	env.Unlogged
	backlog  int64
	interval time.Duration
}

// HasFullDisk reports whether the last call of choose saw a full disk.
func (t *Pressure) HasFullDisk() bool { return len(t.fullSince) > 0 }

// Choose calls upload for the largest backlogs, in descending order, until the others are within the
// budgets. It modifies both. Uploads evidently do not help a disk that stays full, so those for its
// sake become ever rarer.
func (t *Pressure) Choose(
	backlogs []Backlog, budgets map[id.Node]int64, now time.Duration, upload func(*actor.PID, UploadEarly),
) {
	t.trackFull(budgets, now)
	charge := func(b Backlog, bytes int64) {
		for _, r := range b.Replicas {
			if _, known := budgets[r.Node]; known {
				budgets[r.Node] -= bytes
			}
		}
	}
	for _, b := range backlogs {
		charge(b, b.Bytes)
	}
	slices.SortStableFunc(backlogs, func(a, b Backlog) int { return cmp.Compare(b.Bytes, a.Bytes) })
	for _, b := range backlogs {
		exceeds, interval := false, maxEarlyUploadInterval
		for _, r := range b.Replicas {
			if since, full := t.fullSince[r.Node]; full {
				exceeds, interval = true, min(interval, (now-since)/2)
			} else if budgets[r.Node] < 0 {
				exceeds, interval = true, 0
			}
		}
		if exceeds {
			upload(b.Actor, UploadEarly{backlog: b.Bytes, interval: interval})
		}
		if interval == 0 {
			charge(b, -b.Bytes)
		}
	}
}

// trackFull updates fullSince.
func (t *Pressure) trackFull(budgets map[id.Node]int64, now time.Duration) {
	full := map[id.Node]time.Duration{}
	for node, budget := range budgets { // any order: into a map
		if budget == 0 {
			full[node] = cmp.Or(t.fullSince[node], now)
		}
	}
	t.fullSince = full
}

// UploadEarly takes the request in the actor of a replica that serves.
func (r *Runner) UploadEarly(m UploadEarly) {
	if r.tiering().UploadEarly(m.backlog, m.interval, r.config.Broker.Now()) {
		r.CheckDue()
	}
}
