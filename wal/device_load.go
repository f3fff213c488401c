package wal

import (
	"fmt"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// deviceLoad is how hard a block device has worked between two ticks. Unlike the duration of an fsync, it
// does not include the caller's wait for a CPU.
type deviceLoad struct {
	known        bool          // not set if the file system has no block device, or the system is not Linux
	utilization  float64       // the share of the time with a request in progress: iostat's %util
	writeLatency time.Duration // the mean: iostat's w_await
}

// deviceCounters are totals of a block device.
type deviceCounters struct{ writes, writeMillis, busyMillis int64 }

// deviceMonitor reads the kernel's counters of a block device.
type deviceMonitor struct {
	path string // empty for a simulated device

	mu     sync.Mutex
	last   deviceCounters
	lastAt time.Duration
}

// deviceStatPath returns where Linux has the counters of the device that holds f.
func deviceStatPath(f *os.File) string {
	device, _ := deviceOf(f) // device 0 has no counters
	return fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(device), unix.Minor(device))
}

// load returns the load since the previous call. It does not wait for the device.
func (m *deviceMonitor) load(now time.Duration) deviceLoad {
	if m.path == "" {
		return deviceLoad{}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	b, _ := os.ReadFile(m.path) // after an error there is nothing to parse
	c, skip := deviceCounters{}, new(uint64)
	_, err := fmt.Sscan(string(b), skip, skip, skip, skip, &c.writes, skip, skip, &c.writeMillis, skip, &c.busyMillis)
	before, elapsed := m.last, now-m.lastAt
	m.last, m.lastAt = c, now
	if err != nil || before.busyMillis == 0 || elapsed <= 0 { // some drivers do not count
		return deviceLoad{}
	}
	busy, writing := millisSince(before.busyMillis, c.busyMillis), millisSince(before.writeMillis, c.writeMillis)
	return deviceLoad{true, busy.Seconds() / elapsed.Seconds(), writing / time.Duration(max(c.writes-before.writes, 1))}
}

// millisSince returns the difference of two readings of a counter that wraps at 32 bits.
func millisSince(before, now int64) time.Duration {
	return time.Duration(uint32(now-before)) * time.Millisecond
}
