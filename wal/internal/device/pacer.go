package device

import (
	"errors"
	"os"
	"sync"
	"sync/atomic"
)

const (
	// BulkBytes is how much paced I/O may be in flight at first. Cloud volumes count that much as one
	// operation, and transfer it in about 2 ms.
	BulkBytes = 256 << 10
	// minPacedReadBytes exempts reads that cost a device little more than any operation.
	minPacedReadBytes = 64 << 10
	// PacedTicks is for how many calls of Tick after a commit I/O stays paced.
	PacedTicks = 4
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
	// probeStride is a large prime, which scatters the probes of the page cache.
	probeStride = 2654435761
)

// Pacer keeps the I/O that no acknowledgement waits for from filling the device's queue, where commits
// would wait behind it. It limits the bytes in flight and not their rate, so that such work still gets
// whatever the commits leave, on any device.
//
// Nothing is paced while no log commits. While commits keep filling the queue, pacing pauses half of the
// time, so that trims and compaction do not starve.
type Pacer struct {
	turn     chan struct{} // held by the next request to start, so that small ones cannot starve a large one
	room     *sync.Cond    // its lock guards the next three fields
	inFlight int64         // in bytes >> doublings; a holder waits only for the device
	priority int           // callers between BeginPriority and EndPriority; they too wait only for the device
	yields   int           // priority writes since the last request started

	window     pacerWindow  // only Tick uses it
	doublings  atomic.Int32 // a copy of the window's
	used       atomic.Int64 // the sum of what inFlight has gained since the last tick
	ticksLeft  atomic.Int32
	committing atomic.Int64 // bytes that are being synced
	peaked     atomic.Bool  // committing has reached overloadBytes since the last tick
	peakTicks  atomic.Int32 // consecutive ticks with peaked set, modulo 2*overloadTicks

	probes atomic.Uint64
}

// Unpaced is a pacer that paces nothing.
var Unpaced *Pacer

// NewPacer returns a pacer with the smallest window.
func NewPacer() *Pacer {
	return &Pacer{turn: make(chan struct{}, 1), room: sync.NewCond(new(sync.Mutex))}
}

// BeginSync records that n bytes are being made durable, until EndSync.
func (p *Pacer) BeginSync(n int64) {
	if p != nil {
		p.ticksLeft.Store(PacedTicks)
		if p.committing.Add(n) >= overloadBytes {
			p.peaked.Store(true)
		}
	}
}

// EndSync ends what BeginSync began.
func (p *Pacer) EndSync(n int64) {
	if p != nil {
		p.committing.Add(-n)
	}
}

// BeginPriority makes requests on a slow device wait until EndPriority, or for maxYields writes. The segments
// of producers are written in bursts, and a device that is already full would delay commits behind them.
func (p *Pacer) BeginPriority() { p.addPriority(1, 0) }

// ContinuePriority counts a write that another one follows.
func (p *Pacer) ContinuePriority() { p.addPriority(0, 1) }

// EndPriority ends what BeginPriority began.
func (p *Pacer) EndPriority() { p.addPriority(-1, 1) }

func (p *Pacer) addPriority(callers, writes int) {
	if p == nil {
		return
	}
	p.room.L.Lock()
	defer p.room.L.Unlock()
	p.priority, p.yields = p.priority+callers, min(p.yields+writes, maxYields)
	p.room.Signal()
}

// Tick must not be called concurrently with itself.
func (p *Pacer) Tick(load Load) {
	if p.ticksLeft.Load() > 0 {
		p.ticksLeft.Add(-1)
	}
	if p.peaked.Swap(p.committing.Load() >= overloadBytes) {
		p.peakTicks.Store((p.peakTicks.Load() + 1) % (2 * overloadTicks))
	} else {
		p.peakTicks.Store(0)
	}
	p.window.tick(load.WriteLatency, p.used.Swap(0) >= usedWindows*BulkBytes)
	p.doublings.Store(int32(p.window.doublings))
}

// Active reports whether I/O is paced now.
func (p *Pacer) Active() bool {
	return p != nil && p.ticksLeft.Load() > 0 &&
		(p.committing.Load() < overloadBytes || p.peakTicks.Load() < overloadTicks)
}

// Request waits until n more bytes may be in flight, and calls do. A request counts as at most
// requestBytes, however large it is.
func (p *Pacer) Request(n int64, do func() error) error {
	doublings := p.doublings.Load()
	n = min(n, requestBytes(doublings)) >> doublings
	p.used.Add(n)
	p.acquire(n)
	defer p.release(n)
	return do()
}

// requestBytes returns the size of one request. Every window but the smallest holds two, so that the
// device has work while a caller copies bytes or waits for a CPU.
func requestBytes(doublings int32) int64 { return BulkBytes << max(doublings-1, 0) }

func (p *Pacer) acquire(n int64) {
	p.turn <- struct{}{}
	p.room.L.Lock()
	defer p.room.L.Unlock()
	for p.inFlight+n > BulkBytes || p.priority > 0 && p.yields < maxYields && p.doublings.Load() <= 1 {
		p.room.Wait()
	}
	p.inFlight, p.yields = p.inFlight+n, 0
	<-p.turn
}

func (p *Pacer) release(n int64) {
	p.room.L.Lock()
	defer p.room.L.Unlock()
	p.inFlight -= n
	p.room.Signal()
}

// transfer splits n bytes of I/O into requests. It stops at the first error.
func (p *Pacer) transfer(n int64, do func(from, to int64) error) error {
	for from, to := int64(0), int64(0); from < n; from = to {
		if !p.Active() {
			return do(from, n)
		}
		to = min(from+requestBytes(p.doublings.Load()), n)
		if err := p.Request(to-from, func() error { return do(from, to) }); err != nil {
			return err
		}
	}
	return nil
}

// LimitReadahead keeps even small reads through f from starting the kernel's readahead while I/O is paced.
// That queues megabytes at once, and any later read of those pages continues it.
func (p *Pacer) LimitReadahead(f *os.File) {
	if f != nil && p.Active() {
		disableReadahead(f)
	}
}

// ReadAt is f.ReadAt. It is paced unless the page cache has the bytes.
func (p *Pacer) ReadAt(f *os.File, b []byte, at int64) (read int, err error) {
	if len(b) < minPacedReadBytes || !p.Active() {
		return f.ReadAt(b, at)
	}
	disableReadahead(f) // a probe would start it too
	// A probe that fails loads its page, and so would deceive the next reader of the same range.
	last, other := int64(len(b))-1, int64(p.probes.Add(probeStride)%uint64(len(b)))
	if isCached(f, b[:1], at+last) && isCached(f, b[:1], at+other) {
		return f.ReadAt(b, at)
	}
	err = p.transfer(int64(len(b)), func(from, to int64) error {
		n, err := f.ReadAt(b[from:to], at+from)
		read += n
		return err
	})
	return read, err
}

// FileRange is N bytes of a file, from position At.
type FileRange struct {
	Path  string
	At, N int64
}

// WriteBack writes a range's dirty pages to the device, so that a later fsync has little to do. Like
// the kernel's own writeback, it makes nothing durable. The caller must treat an error as a failed
// fsync: the pages may be gone, and no later fsync need say so.
func (p *Pacer) WriteBack(write func(f *os.File, at, n int64) error, r FileRange) error {
	f, err := OpenForReading(r.Path)
	if err != nil {
		return nil // the pages stay dirty
	}
	defer f.Close()
	err = p.transfer(r.N, func(from, to int64) error { return write(f, r.At+from, to-from) })
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}

// PacedFile is a file whose ReadAt is paced.
type PacedFile struct {
	*os.File
	Pacer *Pacer
}

// ReadAt implements io.ReaderAt.
func (f PacedFile) ReadAt(b []byte, at int64) (int, error) { return f.Pacer.ReadAt(f.File, b, at) }
