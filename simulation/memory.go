package simulation

import (
	"io/fs"
	"path/filepath"
	"runtime/metrics"
	"sync/atomic"
	"syscall"
	"time"
)

// currentRoot is the directory of the real files of the run in progress, or nil.
var currentRoot atomic.Pointer[string]

// MeasureMemory calls exceeded once, on a separate goroutine, when the process exceeds MaxRunBytes. It
// neither reads nor changes the run. stop returns the highest number of bytes in use, and exceeded is not
// called afterwards.
func MeasureMemory(exceeded func()) (stop func() (peak int64)) {
	const (
		interval   = 50 * time.Millisecond // a runaway run grows by about 20 MiB in this time
		filesEvery = 20                    // intervals, because listing the files is slow
	)
	ended, gone := make(chan struct{}), make(chan struct{})
	var peak, files int64
	go func() {
		defer close(gone)
		ticks := time.NewTicker(interval)
		defer ticks.Stop()
		for n := 1; ; n++ {
			select {
			case <-ended:
				return
			case <-ticks.C:
			}
			if n%filesEvery == 0 {
				files = fileBytes()
			}
			if peak = max(peak, runtimeBytes()+files); peak > MaxRunBytes {
				exceeded()
				return
			}
		}
	}()
	return func() int64 {
		close(ended)
		<-gone
		return max(peak, runtimeBytes())
	}
}

// runtimeBytes returns the memory that the Go runtime uses, without the free pages that an earlier
// run may have left.
func runtimeBytes() int64 {
	s := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(s)
	return int64(s[0].Value.Uint64() - s[1].Value.Uint64() - s[2].Value.Uint64())
}

// fileBytes returns the space that the run's real files take. It skips those that vanish meanwhile.
func fileBytes() (bytes int64) {
	if root := currentRoot.Load(); root != nil {
		_ = filepath.WalkDir(*root, func(path string, _ fs.DirEntry, _ error) error {
			if info := new(syscall.Stat_t); syscall.Lstat(path, info) == nil {
				bytes += info.Blocks * 512
			}
			return nil
		})
	}
	return bytes
}
