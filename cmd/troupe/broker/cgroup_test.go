package broker

import (
	"errors"
	"log/slog"
	"math"
	"runtime/debug"
	"testing"
	"testing/fstest"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

func TestMemoryHigh(t *testing.T) {
	for _, c := range []struct {
		cgroup, mounted string
		want            uint64
	}{
		{"0::/", "/", 300},
		{"0::/a/b", "/", 200},
		{"1:cpu:/x\n0::/a/c", "/", 100},
		{"0::/pod/a", "/pod", 200},
		{"0::/other", "/pod", math.MaxUint64},
		{"4:memory:/a", "/", math.MaxUint64},
	} {
		root := fstest.MapFS{}
		for name, text := range map[string]string{
			"proc/self/cgroup":    c.cgroup,
			"proc/self/mountinfo": "1 0 8:1 / / rw - ext4 sda rw\n2 1 0:4 " + c.mounted + " /g rw shared:9 - cgroup2 none rw",
			"g/memory.high":       "300", "g/a/memory.high": "200", "g/a/b/memory.high": "max", "g/a/c/memory.high": "100",
			"memory.high": "1",
		} {
			root[name] = &fstest.MapFile{Data: []byte(text + "\n")}
		}
		if got := memoryHigh(root); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestMemoryLimitFollowsTheCgroup(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	f := limitFollower{log: slog.New(slog.DiscardHandler)}
	for i, step := range []struct {
		given          string // GOMEMLIMIT
		cgroup         uint64
		err            error
		want, sizedFor int64
	}{
		{"", 20 << 30, nil, 18 << 30, 20 << 30},
		{"", 1000 << 20, nil, 900 << 20, 900 << 20},
		{"", 0, errors.New("unreadable"), 900 << 20, 900 << 20},
		{"900MiB", 0, memlimit.ErrNoLimit, 900 << 20, 900 << 20},
		{"", 10 << 30, nil, 9 << 30, 10 << 30},
		{"", 0, memlimit.ErrNoLimit, math.MaxInt64, 64 << 30},
	} {
		t.Setenv("GOMEMLIMIT", step.given)
		f.allowed = func() (uint64, error) { return step.cgroup, step.err }
		f.check()
		limit, _ := memoryLimited()
		if sizedFor := availableMemory(64<<30, f.allowed); limit != step.want || sizedFor != step.sizedFor {
			t.Errorf("step %d: the limit is %d, and a start is sized for %d", i, limit, sizedFor)
		}
	}
}
