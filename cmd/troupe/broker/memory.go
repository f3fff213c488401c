package broker

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/terminal"
)

// A busy broker needs memory that an idle one does not, and Go keeps it: an idle process collects its garbage once in two
// minutes, and then returns pages slowly. Logs rest within a minute: memory is given back when most of them do, and when all do.
const (
	memoryLook   = 10 * time.Second
	idleLooks    = 4        // in a row, before memory is given back
	idleBytes    = 64 << 20 // allocated between two looks, at most, by a broker that idles: what 1,000 partitions do by themselves is half
	worthBytes   = 256 << 20
	allocsMetric = "/gc/heap/allocs:bytes"
	// headroomBytes are taken by a busy broker and never touched, so that they cost addresses alone. Garbage may grow to the size of
	// what is in use, which is little however much is written: without them it is collected some 27 times a second. More of GOGC
	// would do the same, and cost a broker with much in use as many times more.
	headroomBytes = 128 << 20
)

// limitMemory has Go collect garbage before the process uses more than it may: nine tenths of the lowest limit of its control
// groups, which memlimit.FromCgroup tells, and the rest for what Go does not count, such as pages of the log's files. GOMEMLIMIT in
// the environment goes before. It returns what holds now, for the log.
func limitMemory(allowed func() (uint64, error)) (told string) {
	if given := os.Getenv("GOMEMLIMIT"); given != "" {
		return "GOMEMLIMIT=" + given // the runtime has read it
	}
	most, err := allowed()
	switch {
	case errors.Is(err, memlimit.ErrNoLimit), errors.Is(err, memlimit.ErrNoCgroup), errors.Is(err, memlimit.ErrCgroupsNotSupported):
		return "none"
	case err != nil:
		return fmt.Sprintf("unknown (%v); set GOMEMLIMIT to choose a limit", err)
	case most > math.MaxInt64:
		return "none"
	}
	limit := int64(most) / 10 * 9
	debug.SetMemoryLimit(limit)
	return fmt.Sprintf("%s (the cgroup limit is %s)", terminal.BytesText(limit), terminal.BytesText(int64(most)))
}

// memoryLimited tells how many bytes Go may use; ok is false where it has no limit.
func memoryLimited() (limit int64, ok bool) {
	limit = debug.SetMemoryLimit(-1)
	return limit, limit < math.MaxInt64
}

// fitMemory has what is held for all clients together take a quarter of a limited memory, where that is less and nobody has given
// a size. The default size of the largest batch shrinks with it.
func fitMemory(c *config.Effective) {
	if limit, limited := memoryLimited(); limited {
		c.Gateway.Limits = c.GivenLimits().FitInto(int(limit / 4))
	}
}

// newHeadroom returns headroomBytes, or nil where memory is limited: there they would count as used.
func newHeadroom() []byte {
	if _, limited := memoryLimited(); limited {
		return nil
	}
	return make([]byte, headroomBytes)
}

// memory decides when it is worth to collect garbage and return pages: twice after each time in which much was allocated.
type memory struct {
	seen     uint64 // allocated in all, at the last look
	returned uint64 // the same, when memory was last given back
	idle     int    // looks in a row
	again    int    // the look in that row at which it is given back once more; 0: at none
}

// look takes how much was allocated since the process began.
func (m *memory) look(allocated uint64) (giveBack bool) {
	if allocated-m.seen > idleBytes {
		m.idle, m.again = 0, 0
	} else {
		m.idle++
	}
	m.seen = allocated
	if m.idle > 0 && m.idle == m.again {
		m.returned, m.again = allocated, 0
		return true
	}
	if m.idle < idleLooks || allocated-m.returned < worthBytes {
		return false
	}
	m.returned, m.again = allocated, m.idle+idleLooks
	return true
}

// keepMemory gives memory back, and keeps headroom while the broker is busy, until the context ends.
func keepMemory(ctx context.Context) {
	tick := time.NewTicker(memoryLook)
	defer tick.Stop()
	var m memory
	sample := []metrics.Sample{{Name: allocsMetric}}
	headroom := newHeadroom()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		runtime.KeepAlive(headroom)
		metrics.Read(sample)
		switch giveBack := m.look(sample[0].Value.Uint64()); {
		case giveBack:
			headroom = nil
			debug.FreeOSMemory()
		case m.idle == 0 && headroom == nil:
			headroom = newHeadroom()
		}
	}
}
