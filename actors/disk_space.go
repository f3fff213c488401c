package actors

import (
	"fmt"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/env"
	"troupe/actors/planner"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// diskSpace tracks the free space on the broker's disk. It is safe for concurrent use.
type diskSpace struct {
	mu      sync.Mutex
	reserve partitions.Reserve
	writes  pendingWrites
}

func (r *diskSpace) measured(s partitions.Space) (changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.reserve.Measured(s)
}

func (r *diskSpace) spent(bytes int64) (changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.reserve.Spent(bytes)
}

// space returns what was measured last, and the reserve.
func (r *diskSpace) space() (partitions.Space, int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.reserve.Space()
}

// err returns why new data is rejected, or nil while the disk has free space and is not stalled.
func (r *diskSpace) err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.writes.hangs {
		return fmt.Errorf("%w or stalled: a write to the disk of %s is taking longer than %v; "+
			"check the disk and the system log", partitions.ErrDiskFull,
			r.reserve.Directory(), hangTime)
	}
	return r.reserve.Err()
}

// DiskSpace returns the last measurement of this broker's disk, or zero before the first one.
func (r *Router) DiskSpace() partitions.Space {
	space, _ := r.shared.space.space()
	return space
}

// diskFull is the error that replicas return while the disk is full. Its text is computed on each
// call, so a producer hours later does not see a stale number.
type diskFull struct{ space *diskSpace }

// Error describes the disk as it is now.
func (e diskFull) Error() string {
	if err := e.space.err(); err != nil {
		return err.Error()
	}
	return partitions.ErrDiskFull.Error()
}

// Unwrap returns ErrDiskFull.
func (e diskFull) Unwrap() error { return partitions.ErrDiskFull }

// diskMonitor is the actor that measures the disk. Below the reserve it makes every partition
// except the catalog's reject batches. Whatever frees space uses the reserve: it goes through the
// catalog (deleting a topic) or is tiny (a log start, a checkpoint).
type diskMonitor struct {
	*shared
	routing *routingTable
	catalog *actor.PID
	self    *actor.PID
	cancel  func()
	watch   func() // cancels the timer of watchWrites
	failed  bool   // the last measurement failed
}

// Messages to the disk monitor.
type (
	// measure triggers a measurement.
	measure struct{ unlogged }
	// measured carries a measurement from the pool.
	measured struct {
		unlogged
		space partitions.Space
		err   error
	}
	// watchWrites triggers the check for stalled writes.
	watchWrites struct{ unlogged }
	// reserveReached signals that the writes since the last measurement have filled the disk.
	reserveReached struct{ unlogged }
)

// Receive handles the timer and what the pool has measured.
func (w *diskMonitor) Receive(c actor.Context) {
	defer w.RecoverPanic("disk monitor", func(error) {})
	switch m := c.Message().(type) {
	case *actor.Started:
		w.self, w.cancel = c.Self(), func() {}
		w.watch = w.sendAfter(w.limits.SpaceEvery, w.self, watchWrites{})
		w.useJournal()
		w.measure()
	case watchWrites:
		w.watch = w.sendAfter(w.limits.SpaceEvery, w.self, watchWrites{})
		if w.space.watchWrites(w.seams.Clock.Now().Elapsed) {
			w.notifyPartitions()
		}
	case measure:
		w.measure()
	case reserveReached:
		w.notifyPartitions()
	case measured:
		w.cancel = w.sendAfter(w.limits.SpaceEvery, w.self, measure{})
		w.measured(m)
		w.send(w.catalog, diskMeasured{failed: w.failed})
	case *actor.Stopping:
		w.cancel()
		w.watch()
	}
}

// measure measures the disk on the pool. The next measurement is scheduled only after the result,
// so they do not pile up on a stalled disk.
func (w *diskMonitor) measure() {
	s, self := w.shared, w.self
	s.seams.Pool.Run(env.WorkWrite, func() {
		var m measured
		defer func() { s.send(self, m) }()
		defer s.RecoverPanic("space", func(err error) { m.err = err })
		m.space, m.err = s.seams.Disk.Space()
	})
}

func (w *diskMonitor) measured(m measured) {
	if m.err != nil {
		if !w.failed {
			w.log.Warn("cannot determine free disk space", "error", m.err)
		}
		w.failed = true
		return
	}
	w.failed = false
	if w.space.measured(m.space) {
		w.notifyPartitions()
	}
	w.abandoned.expireSoon()
	w.diverged.refreshSoon()
}

// notifyPartitions makes every partition check the disk's state again.
func (w *diskMonitor) notifyPartitions() {
	if err := w.space.err(); err != nil {
		w.log.Error("disk full or stalled: rejecting writes and new topics, and transferring leadership where possible",
			"reason", err)
	} else {
		space, _ := w.space.space()
		w.log.Info("disk accepts writes again", "directory", space.Directory, "free_bytes", space.Free)
	}
	for _, a := range w.routing.published.Load().addresses() {
		w.send(a.pid, diskStateChanged{})
	}
}

// full reports whether a broker's disk is full, according to its last health report.
func (s *shared) full(n id.Node) bool {
	if n == s.node {
		return s.space.err() != nil
	}
	report := s.peers.to(n).lastHealth.Load()
	return report != nil && report.full
}

// fullFor returns replica.Options.FullNow. Freeing a full disk needs writes to the catalog.
func (s *shared) fullFor(p id.Partition) func(id.Node) bool {
	if p == catalog.Partition() {
		return nil
	}
	return s.full
}

// fullRecently reports whether a broker's disk is full, or was within RoomAfter. Its replicas
// should not lead. Without that delay, leadership would flap when free space hovers around the
// reserve.
func (s *shared) fullRecently(n id.Node) bool {
	if n == 0 || s.full(n) {
		return n != 0
	}
	at := s.peers.to(n).fullAt.Load()
	return at != 0 && s.seams.Clock.Now().Elapsed-time.Duration(at) < s.limits.RoomAfter
}

// disks returns the brokers whose disks are full now.
func (s *shared) disks(state *catalog.State) map[id.Node]planner.DiskFull {
	all := map[id.Node]planner.DiskFull{}
	for _, n := range state.NodeIDs() {
		if s.full(n) {
			all[n] = planner.DiskFull{}
		}
	}
	return all
}
