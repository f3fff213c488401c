package actors

import (
	"cmp"
	"errors"
	"math"
	"sync/atomic"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// maxAbandonedMargin bounds the free space above the disk reserve that abandoned logs must leave.
// It is what a fast disk writes during a few measurements.
const maxAbandonedMargin = 4 << 30

// abandonedLogs sets aside the logs that recoveries abandon, and deletes them when they exceed
// their limits. It is safe for concurrent use.
type abandonedLogs struct {
	*shared
	bytes atomic.Int64 // the size of the logs that the last job has kept
	// expiring is set while a job is queued or running. That job owns failing.
	expiring atomic.Bool
	failing  bool
}

// AbandonedBytes returns the size of the logs that recoveries have abandoned, and that this broker
// still keeps.
func (n *Node) AbandonedBytes() int64 { return n.shared.abandoned.bytes.Load() }

// isAbandoned reports whether a doomed replica may have records that its partition lacks. That holds
// for every replica older than the last recovery, except the one that was copied. Even one that had
// moved away earlier may have more than that survivor.
func isAbandoned(s *catalog.State, p id.Partition, r id.Replica) bool {
	a, _ := s.Assignment(p)
	if len(a.Recoveries) == 0 {
		return false
	}
	last := a.Recoveries[len(a.Recoveries)-1]
	return r < last.Heir && r != last.Survivor.Replica
}

// setAside removes a replica but keeps its log. It runs on the pool.
func (a *abandonedLogs) setAside(p id.Partition, r id.Replica) error {
	path, err := a.seams.Disk.Abandon(p, r, a.seams.Clock.Now().Time)
	if errors.Is(err, partitions.ErrDiskFull) {
		a.log.Warn("deleting an abandoned replica, because the disk is full", "partition", a.title(p),
			"replica", uint64(r), "error", err)
		return a.seams.Disk.Remove(p, r)
	}
	if path != "" {
		a.log.Warn("set aside a replica that a recovery abandoned; it may have the only copy of some records",
			"partition", a.title(p), "directory", path,
			"next", "read it with `troupe log dump DIRECTORY --values`, or save it with `troupe log aside export`")
	}
	return err
}

// expireSoon starts a job that enforces the limits, unless there is one or no log is kept.
func (a *abandonedLogs) expireSoon() {
	if !a.seams.Disk.HasAbandoned() || a.expiring.Swap(true) {
		return
	}
	a.seams.Pool.Run(env.WorkOpen, func() { // background work could wait until the disk is full
		defer a.expiring.Store(false)
		defer a.RecoverPanic("abandoned logs", func(error) {})
		err := a.expire()
		if err != nil && !a.failing && !errors.Is(err, partitions.ErrClosed) {
			a.log.Error("cannot list or delete abandoned replicas", "error", err,
				"next", "this is retried automatically; check the disk if it persists")
		}
		a.failing = err != nil
	})
}

// expire deletes the oldest logs until the others are within the limits.
func (a *abandonedLogs) expire() error {
	logs, failed := a.seams.Disk.Abandoned()
	space, err := a.seams.Disk.Space() // the last measurement may precede the last deletion
	if err != nil {
		return err
	}
	_, reserve := a.space.space()
	var now id.Timestamp // at 0, no log is too old
	if a.clocks.agrees() {
		now = a.seams.Clock.Now().Time
	}
	var kept int64
	for i, reason := range expiryReasons(logs, &a.limits, now, space, reserve) {
		l := logs[i]
		if reason == "" {
			kept += l.Bytes
		} else if err := a.seams.Disk.DeleteAbandoned(l); err != nil {
			kept, failed = kept+l.Bytes, err
		} else {
			a.log.Warn("deleted an abandoned replica", "directory", l.Path, "bytes", l.Bytes, "reason", reason)
		}
	}
	a.bytes.Store(kept)
	return failed
}

// expiryReasons returns why each log must be deleted, or "" if it stays. The logs are ordered by
// age, oldest first. Newer ones take precedence, but one that cannot fit displaces no other.
func expiryReasons(logs []partitions.AbandonedLog, limits *Limits, now id.Timestamp, space partitions.Space,
	reserve int64) []string {
	allowed := cmp.Or(limits.AbandonedBytes, math.MaxInt64)
	// A full disk accepts writes again only when a tenth more than the reserve is free.
	available := space.Free - reserve - max(reserve/10, min(space.Total/10, maxAbandonedMargin))
	for _, l := range logs {
		available += l.Bytes
	}
	reasons := make([]string, len(logs))
	for i := len(logs) - 1; i >= 0; i-- {
		switch l := logs[i]; {
		case limits.AbandonedRetention > 0 && int64(now-l.Since) > limits.AbandonedRetention.Milliseconds():
			reasons[i] = "it is older than data.abandoned_retention"
		case l.Bytes > allowed:
			reasons[i] = "abandoned replicas exceed data.abandoned_bytes"
		case l.Bytes > available && space.Limit != partitions.SpaceQuota: // a quota does not say how much is lacking
			reasons[i] = "the disk is nearly full"
		default:
			allowed, available = allowed-l.Bytes, available-l.Bytes
		}
	}
	return reasons
}
