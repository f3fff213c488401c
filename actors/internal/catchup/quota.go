package catchup

import (
	"math"
	"sync/atomic"
	"time"

	"troupe/actors/internal/env"
)

// quota limits how much this broker's leaders read from disk per tick for lagging followers.
// It applies only if the operator has set a rate.
//
// While producers are writing, the limit is a fixed rate, but at least four times the write rate:
// two followers and a new replica of one partition may lag at once, and each must gain ground.
// After a few seconds without writes there is no limit.
//
// It implements replica.CatchUpQuota, and partitions use it concurrently.
type quota struct {
	auto      bool         // no rate is set, so only windows limits the reads
	tickBytes int64        // the limit per tick while producers are writing
	left      atomic.Int64 // in the current tick; a deficit carries over to the next
	spent     atomic.Int64 // since the last tick
	withheld  atomic.Int64 // reads denied since the last tick
	wrote     atomic.Int64 // since the last tick, by producers
	polled    atomic.Bool  // a read was denied that does not wait in windows

	// recent is the max bytes written in one tick, decaying by an eighth per tick. Only the ticker
	// uses it.
	recent int64
}

const (
	// maxReadBytes limits one read under a throttle, so that partitions share it evenly.
	maxReadBytes = 256 << 10
	// readFactor is the multiple of the write rate that may always be read.
	readFactor = 4
)

func newQuota(bytesASecond int64) *quota {
	return &quota{auto: bytesASecond == 0, tickBytes: bytesASecond / int64(time.Second/env.TickTime)}
}

// Allowance implements replica.CatchUpQuota.
func (p *quota) Allowance() int {
	switch left := p.left.Load(); {
	case left <= 0:
		p.withheld.Add(1)
		return 0
	case left == math.MaxInt64:
		return math.MaxInt
	default:
		return int(min(left, maxReadBytes))
	}
}

// Spend implements replica.CatchUpQuota.
func (p *quota) Spend(bytes int, urgent bool) {
	p.spent.Add(int64(bytes))
	if !urgent {
		p.charge(bytes)
	}
}

// charge takes bytes from the quota, or returns them if they are negative. It reports whether a limit applies.
func (p *quota) charge(bytes int) bool {
	for {
		left := p.left.Load()
		if left == math.MaxInt64 || p.left.CompareAndSwap(left, left-int64(bytes)) {
			return left != math.MaxInt64
		}
	}
}

// written records bytes that producers have appended.
func (p *quota) written(bytes int64) {
	if bytes > 0 {
		p.wrote.Add(bytes)
	}
}

// hasWrites reports whether producers have written in the last few seconds. Only the ticker may
// call it.
func (p *quota) hasWrites() bool { return p.recent > 0 }

// tick starts the next tick. It returns the bytes read and the reads denied in the last one. A
// concurrent Spend may be charged to neither tick.
func (p *quota) tick() (spent, withheld int64) {
	left := int64(math.MaxInt64)
	p.recent = max(p.wrote.Swap(0), p.recent-(p.recent+7)/8)
	if p.recent > 0 && !p.auto {
		left = min(p.left.Load(), 0) + max(p.tickBytes, readFactor*p.recent)
	}
	p.left.Store(left)
	return p.spent.Swap(0), p.withheld.Swap(0)
}
