package broker

import (
	"errors"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// cgroupMemory returns the lowest memory.max or memory.high of this process's cgroup and its parents.
// Its errors are those of memlimit.FromCgroup.
func cgroupMemory() (uint64, error) {
	limit, err := memlimit.FromCgroup()
	if high := memoryHigh(os.DirFS("/")); high < limit || high < math.MaxUint64 && errors.Is(err, memlimit.ErrNoLimit) {
		return high, nil
	}
	return limit, err
}

// memoryHigh returns the usage above which cgroup v2 throttles this process, or math.MaxUint64.
func memoryHigh(root fs.FS) uint64 {
	read := func(name string) string {
		text, _ := fs.ReadFile(root, path.Join(".", name)) // a missing file sets no limit
		return strings.TrimSpace(string(text))
	}
	_, own, _ := strings.Cut("\n"+read("/proc/self/cgroup"), "\n0::")
	own, _, _ = strings.Cut(own, "\n")
	lowest := uint64(math.MaxUint64)
	for line := range strings.Lines(read("/proc/self/mountinfo")) {
		mount, _, found := strings.Cut(line, " - cgroup2 ")
		fields := strings.Fields(mount) // ID, parent, device, root, mount point, ...
		if !found || len(fields) < 5 {
			continue
		}
		group, err := filepath.Rel(fields[3], own)
		for ; err == nil && filepath.IsLocal(group); group = path.Join(group, "..") {
			if high, err := strconv.ParseUint(read(path.Join(fields[4], group, "memory.high")), 10, 64); err == nil {
				lowest = min(lowest, high)
			}
		}
	}
	return lowest
}

// limitFollower keeps Go's memory limit in step with the cgroup's, which changes when a pod is resized.
type limitFollower struct {
	allowed func() (uint64, error)
	log     *slog.Logger
	limited bool // the cgroup had a limit at the last check
}

// check applies the cgroup's limit. If that cannot be read, Go's stays as it is.
func (f *limitFollower) check() {
	cgroupLimit, err := f.allowed()
	lifted := f.limited && errors.Is(err, memlimit.ErrNoLimit)
	if os.Getenv("GOMEMLIMIT") != "" || err != nil && !lifted {
		return
	}
	f.limited = !lifted
	before, _ := memoryLimited()
	if lifted {
		debug.SetMemoryLimit(math.MaxInt64)
	}
	description := limitMemory(func() (uint64, error) { return cgroupLimit, err })
	if after, _ := memoryLimited(); after != before {
		f.log.Info("the memory limit has changed; caches and budgets keep their sizes until the next start",
			"memory_limit", description)
	}
}
