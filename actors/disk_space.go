package actors

import (
	"fmt"
	"sync"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/partitions"
)

// diskSpace is what a broker knows of the room on its disk. Anyone may ask.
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

// err returns why nothing that takes room is taken on; nil while there is room.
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

// diskFull is the reason that replicas give as long as the disk is full. It tells of the room there is when somebody reads
// it: a producer that comes hours later is not told an old number.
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

// diskMonitor is the actor that looks at the disk. Below the reserve it has every partition but the catalog's refuse batches:
// what frees the disk goes through the catalog (the deletion of a topic) or takes next to nothing (a log start, a
// checkpoint), and comes out of the reserve.
type diskMonitor struct {
	*shared
	routing *routingTable
	self    *actor.PID
	cancel  func()
	watch   func() // ends the timer of watchWrites
	failed  bool   // the last look did
}

// Messages to the disk monitor.
type (
	// look: it is time to look at the disk.
	look struct{ unlogged }
	// measured: the pool has looked.
	measured struct {
		unlogged
		space partitions.Space
		err   error
	}
	// watchWrites: it is time to see whether writes come to an end.
	watchWrites struct{ unlogged }
	// crossed: the disk is full, by what was written since.
	crossed struct{ unlogged }
)

// Receive handles the timer and what the pool has measured.
func (w *diskMonitor) Receive(c actor.Context) {
	defer w.rescue("disk monitor", func(error) {})
	switch m := c.Message().(type) {
	case *actor.Started:
		w.self, w.cancel = c.Self(), func() {}
		w.watch = w.later(w.limits.SpaceEvery, w.self, watchWrites{})
		w.useJournal()
		w.look()
	case watchWrites:
		w.tickJournal()
		w.watch = w.later(w.limits.SpaceEvery, w.self, watchWrites{})
		if w.space.watchWrites(w.seams.Clock.Now().Elapsed) {
			w.tellPartitions()
		}
	case look:
		w.look()
	case crossed:
		w.tellPartitions()
	case measured:
		w.cancel = w.later(w.limits.SpaceEvery, w.self, look{})
		w.measured(m)
	case *actor.Stopping:
		w.cancel()
		w.watch()
	}
}

// look has the pool ask the disk. The next look comes after its answer: on a disk that hangs they do not pile up.
func (w *diskMonitor) look() {
	s, self := w.shared, w.self
	s.seams.Pool.Run(WorkWrite, func() {
		var m measured
		defer func() { s.send(self, m) }()
		defer s.rescue("space", func(err error) { m.err = err })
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
		w.tellPartitions()
	}
}

// tellPartitions lets every partition look at the disk anew.
func (w *diskMonitor) tellPartitions() {
	if err := w.space.err(); err != nil {
		w.log.Error("disk full or stalled: rejecting writes and new topics, and transferring leadership where possible",
			"reason", err)
	} else {
		space, _ := w.space.space()
		w.log.Info("disk accepts writes again", "directory", space.Directory, "free_bytes", space.Free)
	}
	for _, a := range w.routing.published.Load().order() {
		w.send(a.pid, roomChanged{})
	}
}
