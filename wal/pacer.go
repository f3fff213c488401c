package wal

import (
	"errors"
	"os"
	"sync"
	"sync/atomic"
)

const (
	// bulkBytes is how much paced I/O may be in flight at first. Cloud volumes count that much as one
	// operation, and transfer it in about 2 ms.
	bulkBytes = 256 << 10
	// minPacedReadBytes exempts reads that cost a device little more than any operation.
	minPacedReadBytes = 64 << 10
	// pacedTicks is for how many calls of TickJournal after a commit I/O stays paced.
	pacedTicks = 4
	// overloadBytes is how much commits must be writing for pacing to pause.
	overloadBytes = 2 << 20
	// overloadTicks is in how many consecutive ticks they must have reached that, and how long a pause lasts at
	// most. Unpaced work keeps commits from draining, and would so keep itself unpaced after a mere burst.
	overloadTicks = 4
	// usedWindows is how many windows of bytes a tick must have had for the window to count as used. A trickle,
	// such as the scrubber's, shows nothing about the device, and would let the window grow without limit.
	usedWindows = 24
	// maxYields is how many priority writes a paced request lets pass.
	maxYields = 6
)

// pacer keeps the I/O that no acknowledgement waits for from filling the device's queue, where commits
// would wait behind it. It limits the bytes in flight and not their rate, so that such work still gets
// whatever the commits leave, on any device.
//
// Nothing is paced while no log commits. While commits keep filling the queue, pacing pauses half of the
// time, so that trims and compaction do not starve.
type pacer struct {
	turn     chan struct{} // held by the next request to start, so that small ones cannot starve a large one
	room     *sync.Cond    // its lock guards the next three fields
	inFlight int64         // in bytes >> doublings; a holder waits only for the device
	priority int           // callers between beginPriority and endPriority; they too wait only for the device
	yields   int           // priority writes since the last request started

	window     pacerWindow  // only tick uses it
	doublings  atomic.Int32 // a copy of the window's
	used       atomic.Int64 // the sum of what inFlight has gained since the last tick
	ticksLeft  atomic.Int32
	committing atomic.Int64 // bytes that are being synced
	peaked     atomic.Bool  // committing has reached overloadBytes since the last tick
	peakTicks  atomic.Int32 // consecutive ticks with peaked set, modulo 2*overloadTicks
}

// unpaced is a pacer that paces nothing.
var unpaced *pacer

func newPacer() *pacer {
	return &pacer{turn: make(chan struct{}, 1), room: sync.NewCond(new(sync.Mutex))}
}

// beginSync records that n bytes are being made durable, until endSync.
func (p *pacer) beginSync(n int64) {
	if p != nil {
		p.ticksLeft.Store(pacedTicks)
		if p.committing.Add(n) >= overloadBytes {
			p.peaked.Store(true)
		}
	}
}

func (p *pacer) endSync(n int64) {
	if p != nil {
		p.committing.Add(-n)
	}
}

// beginPriority makes requests on a slow device wait until endPriority, or for maxYields writes. The segments
// of producers are written in bursts, and a device that is already full would delay commits behind them.
func (p *pacer) beginPriority() { p.addPriority(1, 0) }

// continuePriority counts a write that another one follows.
func (p *pacer) continuePriority() { p.addPriority(0, 1) }

func (p *pacer) endPriority() { p.addPriority(-1, 1) }

func (p *pacer) addPriority(callers, writes int) {
	if p == nil {
		return
	}
	p.room.L.Lock()
	defer p.room.L.Unlock()
	p.priority, p.yields = p.priority+callers, min(p.yields+writes, maxYields)
	p.room.Signal()
}

// tick must not be called concurrently with itself.
func (p *pacer) tick(load deviceLoad) {
	if p.ticksLeft.Load() > 0 {
		p.ticksLeft.Add(-1)
	}
	if p.peaked.Swap(p.committing.Load() >= overloadBytes) {
		p.peakTicks.Store((p.peakTicks.Load() + 1) % (2 * overloadTicks))
	} else {
		p.peakTicks.Store(0)
	}
	p.window.tick(load.writeLatency, p.used.Swap(0) >= usedWindows*bulkBytes)
	p.doublings.Store(int32(p.window.doublings))
}

func (p *pacer) active() bool {
	return p != nil && p.ticksLeft.Load() > 0 &&
		(p.committing.Load() < overloadBytes || p.peakTicks.Load() < overloadTicks)
}

// request waits until n more bytes may be in flight, and calls do. A request above the limit runs alone.
func (p *pacer) request(n int64, do func() error) error {
	n = min(n>>p.doublings.Load(), bulkBytes)
	p.used.Add(n)
	p.acquire(n)
	defer p.release(n)
	return do()
}

func (p *pacer) acquire(n int64) {
	p.turn <- struct{}{}
	p.room.L.Lock()
	defer p.room.L.Unlock()
	for p.inFlight+n > bulkBytes || p.priority > 0 && p.yields < maxYields && p.doublings.Load() == 0 {
		p.room.Wait()
	}
	p.inFlight, p.yields = p.inFlight+n, 0
	<-p.turn
}

func (p *pacer) release(n int64) {
	p.room.L.Lock()
	defer p.room.L.Unlock()
	p.inFlight -= n
	p.room.Signal()
}

// transfer splits n bytes of I/O into requests. It stops at the first error.
func (p *pacer) transfer(n int64, do func(from, to int64) error) error {
	for from, to := int64(0), int64(0); from < n; from = to {
		if !p.active() {
			return do(from, n)
		}
		to = min(from+bulkBytes<<p.doublings.Load(), n)
		if err := p.request(to-from, func() error { return do(from, to) }); err != nil {
			return err
		}
	}
	return nil
}

// readAt is f.ReadAt. It is paced unless the page cache has the bytes.
func (p *pacer) readAt(f *os.File, b []byte, at int64) (read int, err error) {
	if len(b) < minPacedReadBytes || !p.active() || isCached(f, b[len(b)-1:], at+int64(len(b))-1) {
		return f.ReadAt(b, at)
	}
	disableReadahead(f)
	err = p.transfer(int64(len(b)), func(from, to int64) error {
		n, err := f.ReadAt(b[from:to], at+from)
		read += n
		return err
	})
	return read, err
}

// fileRange is n bytes of a file, from position at.
type fileRange struct {
	path  string
	at, n int64
}

// writeBack writes a range's dirty pages to the device, so that a later fsync has little to do. Like
// the kernel's own writeback, it makes nothing durable. The caller must treat an error as a failed
// fsync: the pages may be gone, and no later fsync need say so.
func (p *pacer) writeBack(sys system, r fileRange) error {
	f, err := openForReading(r.path)
	if err != nil {
		return nil // the pages stay dirty
	}
	defer f.Close()
	err = p.transfer(r.n, func(from, to int64) error { return sys.writeBack(f, r.at+from, to-from) })
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}

// pacedFile is a file whose ReadAt is paced.
type pacedFile struct {
	*os.File
	pacer *pacer
}

func (f pacedFile) ReadAt(b []byte, at int64) (int, error) { return f.pacer.readAt(f.File, b, at) }
