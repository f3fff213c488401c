package device

import (
	"fmt"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// Load is how hard a block device has worked between two ticks. Unlike the duration of an fsync, it
// does not include the caller's wait for a CPU.
type Load struct {
	Known        bool          // not set if the file system has no block device, or the system is not Linux
	Utilization  float64       // the share of the time with a request in progress: iostat's %util
	WriteLatency time.Duration // the mean: iostat's w_await
}

// counters are totals of a block device.
type counters struct{ writes, writeMillis, busyMillis int64 }

// Monitor reads the kernel's counters of a block device.
type Monitor struct {
	Path string // empty for a simulated device

	mu     sync.Mutex
	last   counters
	lastAt time.Duration
}

// StatPath returns where Linux has the counters of a device.
func StatPath(device uint64) string {
	return fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(device), unix.Minor(device))
}

// Load returns the load since the previous call. It does not wait for the device.
func (m *Monitor) Load(now time.Duration) Load {
	if m.Path == "" {
		return Load{}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	b, _ := os.ReadFile(m.Path) // after an error there is nothing to parse
	c, skip := counters{}, new(uint64)
	_, err := fmt.Sscan(string(b), skip, skip, skip, skip, &c.writes, skip, skip, &c.writeMillis, skip, &c.busyMillis)
	before, elapsed := m.last, now-m.lastAt
	m.last, m.lastAt = c, now
	if err != nil || before.busyMillis == 0 || elapsed <= 0 { // some drivers do not count
		return Load{}
	}
	busy, writing := millisSince(before.busyMillis, c.busyMillis), millisSince(before.writeMillis, c.writeMillis)
	return Load{true, busy.Seconds() / elapsed.Seconds(), writing / time.Duration(max(c.writes-before.writes, 1))}
}

// millisSince returns the difference of two readings of a counter that wraps at 32 bits.
func millisSince(before, now int64) time.Duration {
	return time.Duration(uint32(now-before)) * time.Millisecond
}
