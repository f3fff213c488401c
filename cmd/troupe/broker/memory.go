package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"troupe/gateway/tools/display"
)

// Go holds on to the memory that a busy broker needed: an idle process collects garbage only every
// two minutes, and then returns pages slowly. Logs become idle within a minute, so memory is
// released twice: when most logs are idle, and when all are.
const (
	memoryCheckInterval = 10 * time.Second
	idleChecks          = 4        // consecutive idle checks before memory is released
	idleBytes           = 64 << 20 // max allocation per check of an idle broker; 1,000 idle partitions allocate half of it
	minReleaseBytes     = 256 << 20
	allocsMetric        = "/gc/heap/allocs:bytes"
	// headroomBytes is the size of a heap ballast that a busy broker allocates and never touches,
	// so it costs only address space. Garbage may grow to the size of the live heap, which is small
	// at any throughput; without the ballast, the collector runs about 27 times per second. A
	// higher GOGC would help too, but would multiply the memory of a broker with a large live heap.
	headroomBytes = 128 << 20
)

// limitMemory sets Go's memory limit to 90% of the lowest cgroup limit, which allowed returns. The
// rest is for memory that Go does not count, such as the page cache of the logs. GOMEMLIMIT takes
// precedence. It returns a description of the effective limit, for the log.
func limitMemory(allowed func() (uint64, error)) (description string) {
	if given := os.Getenv("GOMEMLIMIT"); given != "" {
		return "GOMEMLIMIT=" + given // the runtime has read it
	}
	cgroupLimit, err := allowed()
	switch {
	case errors.Is(err, memlimit.ErrNoLimit), errors.Is(err, memlimit.ErrNoCgroup), errors.Is(err, memlimit.ErrCgroupsNotSupported):
		return "none"
	case err != nil:
		return fmt.Sprintf("unknown (%v); set GOMEMLIMIT to choose a limit", err)
	case cgroupLimit > math.MaxInt64:
		return "none"
	}
	limit := heapShare(cgroupLimit)
	debug.SetMemoryLimit(limit)
	return fmt.Sprintf("%s (the cgroup limit is %s)", display.BytesText(limit), display.BytesText(int64(cgroupLimit)))
}

// memoryLimited returns Go's memory limit in bytes. ok is false if there is none.
func memoryLimited() (limit int64, ok bool) {
	limit = debug.SetMemoryLimit(-1)
	return limit, limit < math.MaxInt64
}

// heapShare returns the part of a cgroup's limit that Go may use.
func heapShare(cgroupLimit uint64) int64 { return int64(min(cgroupLimit, math.MaxInt64)) / 10 * 9 }

// smallCgroupBytes is the limit below which a broker is sized for Go's share of it. From there on the
// budgets take at most half, so a container counts like a machine with as much memory.
const smallCgroupBytes = 2 << 30

// availableMemory returns the lower of the machine's total and GOMEMLIMIT, or else the cgroup's
// limit. Both total and the result are 0 if unknown.
func availableMemory(total int64, allowed func() (uint64, error)) int64 {
	limit, limited := memoryLimited()
	if cgroupLimit, err := allowed(); err == nil && os.Getenv("GOMEMLIMIT") == "" {
		limit, limited = min(limit, heapShare(cgroupLimit)), true
		if cgroupLimit >= smallCgroupBytes {
			limit = int64(min(cgroupLimit, math.MaxInt64))
		}
	}
	if limited && (total == 0 || limit < total) {
		return limit
	}
	return total
}

// newHeadroom allocates the ballast. It returns nil under a memory limit, which the ballast would
// count against.
func newHeadroom() []byte {
	if _, limited := memoryLimited(); limited {
		return nil
	}
	return make([]byte, headroomBytes)
}

// memoryReleaser decides when to collect garbage and return pages: twice after each period of heavy
// allocation.
type memoryReleaser struct {
	seen     uint64 // total bytes allocated at the last check
	released uint64 // total bytes allocated at the last release
	idle     int    // consecutive idle checks
	repeatAt int    // the value of idle at which to release again; 0 for never
}

// check takes the total bytes allocated by the process, and reports whether to release memory now.
func (m *memoryReleaser) check(allocated uint64) (release bool) {
	if allocated-m.seen > idleBytes {
		m.idle, m.repeatAt = 0, 0
	} else {
		m.idle++
	}
	m.seen = allocated
	if m.idle > 0 && m.idle == m.repeatAt {
		m.released, m.repeatAt = allocated, 0
		return true
	}
	if m.idle < idleChecks || allocated-m.released < minReleaseBytes {
		return false
	}
	m.released, m.repeatAt = allocated, m.idle+idleChecks
	return true
}

// manageMemory releases memory when the broker is idle and keeps a ballast while it is busy, until
// ctx is done. It also runs limitGarbage, and follows the cgroup's limit.
func manageMemory(ctx context.Context, log *slog.Logger) {
	var limiting sync.WaitGroup
	defer limiting.Wait()
	limiting.Go(func() { limitGarbage(ctx) })
	tick := time.NewTicker(memoryCheckInterval)
	defer tick.Stop()
	var m memoryReleaser
	sample := []metrics.Sample{{Name: allocsMetric}}
	follower := limitFollower{allowed: cgroupMemory, log: log}
	follower.check()
	headroom := newHeadroom()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		runtime.KeepAlive(headroom)
		follower.check()
		if follower.limited {
			headroom = nil
		}
		metrics.Read(sample)
		switch release := m.check(sample[0].Value.Uint64()); {
		case release:
			headroom = nil
			debug.FreeOSMemory()
		case m.idle == 0 && headroom == nil:
			headroom = newHeadroom()
		}
	}
}
