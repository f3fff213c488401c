package broker

import (
	"errors"
	"math"
	"runtime/debug"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"troupe/cmd/troupe/config"
	"troupe/partitions/sizing"
)

// TestMemoryIsLimited checks that the cgroup limit applies unless GOMEMLIMIT is set. The buffer
// space for clients follows the limit unless it was configured, and no ballast is allocated under a
// limit.
func TestMemoryIsLimited(t *testing.T) {
	before := debug.SetMemoryLimit(-1)
	t.Cleanup(func() { debug.SetMemoryLimit(before) })
	for _, c := range []struct {
		name      string
		gomemory  string // GOMEMLIMIT
		allowed   uint64
		err       error
		inflight  string // gateway.inflight_bytes_in_all; "": not given
		logged    string
		limit     int64
		holds     int
		headrooms int
	}{
		{"no limit", "", 0, memlimit.ErrNoLimit, "", "none", math.MaxInt64, 256 << 20, headroomBytes},
		{"no control group", "", 0, memlimit.ErrNoCgroup, "", "none", math.MaxInt64, 256 << 20, headroomBytes},
		{"unreadable", "", 0, errors.New("odd"), "", "unknown (odd); set GOMEMLIMIT to choose a limit", math.MaxInt64, 256 << 20, headroomBytes},
		{"large", "", 10 << 30, nil, "", "9.0 GiB (the cgroup limit is 10 GiB)", 9 << 30, 256 << 20, 0},
		{"small", "", 500 << 20, nil, "", "450 MiB (the cgroup limit is 500 MiB)", 450 << 20, 450 << 20 / 4, 0},
		{"tiny", "", 100 << 20, nil, "", "90 MiB (the cgroup limit is 100 MiB)", 90 << 20, 40 << 20, 0},
		{"set for clients", "", 500 << 20, nil, "200MiB", "450 MiB (the cgroup limit is 500 MiB)", 450 << 20, 200 << 20, 0},
		// the runtime reads it at startup
		{"GOMEMLIMIT", "1GiB", 500 << 20, nil, "", "GOMEMLIMIT=1GiB", math.MaxInt64, 256 << 20, headroomBytes},
	} {
		t.Run(c.name, func(t *testing.T) {
			debug.SetMemoryLimit(math.MaxInt64)
			t.Setenv("GOMEMLIMIT", c.gomemory)
			var given config.Sources
			if c.inflight != "" {
				given.Environment = []string{"TROUPE_GATEWAY_INFLIGHT_BYTES_IN_ALL=" + c.inflight}
			}
			effective, err := config.Load(given)
			if err != nil {
				t.Fatal(err)
			}
			allowed := func() (uint64, error) { return c.allowed, c.err }
			logged := limitMemory(allowed)
			effective.SizeFor(sizing.Machine{Cores: 2, MemoryBytes: availableMemory(64<<30, allowed)})
			if limit := debug.SetMemoryLimit(-1); logged != c.logged || limit != c.limit {
				t.Errorf("limit %d, told as %q; want %d, %q", limit, logged, c.limit, c.logged)
			}
			if got := effective.Gateway.Limits.InflightBytesInAll; got != c.holds {
				t.Errorf("%d bytes are held for clients, want %d", got, c.holds)
			}
			if err := effective.Gateway.Limits.Validate(); err != nil {
				t.Error(err)
			}
			if got := len(newHeadroom()); got != c.headrooms {
				t.Errorf("headroom of %d bytes, want %d", got, c.headrooms)
			}
		})
	}
}

// Memory is released twice after each busy period, once the broker has stayed idle.
func TestMemoryIsGivenBack(t *testing.T) {
	var m memoryReleaser
	var allocated uint64
	for i, step := range []struct {
		more uint64
		want bool
	}{
		{1 << 20, false}, {1, false}, {1, false}, {1, false}, {1, false}, // too little was allocated since startup
		{200 << 20, false}, {200 << 20, false}, {1, false}, {30 << 20, false}, {1, false}, {1, true}, {1, false}, {1, false}, {1, false},
		{1, true}, {1, false}, {1, false}, {1, false}, {1, false},
		{65 << 20, false}, {1, false}, {1, false}, {1, false}, {1, false}, // too little
		{250 << 20, false}, {1, false}, {1, false}, {65 << 20, false}, {1, false}, {1, false}, {1, false}, {1, true},
		{65 << 20, false}, {1, false}, {1, false}, {1, false}, {1, false}, {1, false}, {1, false}, {1, false}, {1, false}, // not again
	} {
		allocated += step.more
		if got := m.check(allocated); got != step.want {
			t.Fatalf("look %d: %v, want %v", i, got, step.want)
		}
	}
}
