package main

import (
	"io"
	"math/rand/v2"
	"sync"
	"syscall"
	"time"
)

const (
	// blockBytes is the sector size. A write of one block is atomic.
	blockBytes = 4096
	// maxCachedBlocks is the size of the write cache. A full cache flushes itself.
	maxCachedBlocks = 32 << 20 / blockBytes
)

// mode is a device's condition. The values are requests; see the package comment.
type mode string

const (
	modeOK      mode = "ok"
	modeSlow    mode = "slow"
	modeStall   mode = "stall"
	modeHold    mode = "hold"
	modeNoFlush mode = "noflush"
)

// medium stores a device's blocks.
type medium interface {
	io.ReaderAt
	io.WriterAt
}

// cachedWrite is a write of one block that a power cut can undo.
type cachedWrite struct {
	at     int64
	before [blockBytes]byte
}

// device emulates a block device. It is safe for concurrent use.
type device struct {
	limits   limits
	volatile bool // writes are durable only after a flush

	mu       sync.Mutex
	changed  sync.Cond      // of mode and off
	medium   medium         // has all writes, including the cached ones
	cache    []*cachedWrite // oldest first
	mode     mode
	off      bool // the power is cut; the cache is then empty
	failing  int  // the number of writes that are still to fail
	throttle throttle
	random   *rand.Rand
	counters counters
}

func newDevice(m medium, l limits, volatile bool, seed uint64) *device {
	d := &device{medium: m, limits: l, volatile: volatile, mode: modeOK, random: rand.New(rand.NewPCG(seed, 0))}
	d.changed.L = &d.mu
	return d
}

// admit delays a read or write of n bytes. It releases d.mu meanwhile.
func (d *device) admit(n int) error {
	l := d.limits
	if d.mode == modeSlow {
		l = slowLimits
	}
	if !d.off {
		delay := d.throttle.delay(l, time.Now(), n)
		d.mu.Unlock()
		time.Sleep(delay)
		d.mu.Lock()
	}
	for !d.off && d.mode == modeStall {
		d.changed.Wait()
	}
	if d.off {
		return syscall.EIO
	}
	return nil
}

func (d *device) read(b []byte, at int64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.admit(len(b)); err != nil {
		return err
	}
	d.counters.Operations += operations(len(b))
	d.counters.ReadBytes += int64(len(b))
	_, err := d.medium.ReadAt(b, at)
	return err
}

// write writes whole blocks.
func (d *device) write(b []byte, at int64) error {
	if at%blockBytes != 0 || len(b)%blockBytes != 0 {
		return syscall.EINVAL
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.admit(len(b)); err != nil {
		return err
	}
	if d.failing == 0 {
		d.counters.Writes++
		d.counters.Operations += operations(len(b))
		d.counters.WrittenBytes += int64(len(b))
		return d.store(b, at)
	}
	d.failing--
	d.counters.FailedWrites++
	if d.random.IntN(2) == 0 {
		_ = d.store(b[:d.random.IntN(len(b)/blockBytes+1)*blockBytes], at) // the write fails anyway
	}
	return syscall.EIO
}

// store writes to the medium, and remembers how to undo that.
func (d *device) store(b []byte, at int64) error {
	for i := 0; d.volatile && i < len(b); i += blockBytes {
		if len(d.cache) == maxCachedBlocks {
			d.cache = nil
		}
		w := &cachedWrite{at: at + int64(i)}
		if _, err := d.medium.ReadAt(w.before[:], w.at); err != nil {
			return err
		}
		d.cache = append(d.cache, w)
	}
	_, err := d.medium.WriteAt(b, at)
	return err
}

// flush makes all completed writes durable.
func (d *device) flush() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for !d.off && (d.mode == modeStall || d.mode == modeHold && len(d.cache) > 0) {
		d.changed.Wait()
	}
	if d.off {
		return syscall.EIO
	}
	if d.mode != modeNoFlush {
		d.cache = nil
	}
	d.counters.Flushes++
	return nil
}

// cut cuts the power. Each cached write survives with the given chance, and each block is left with
// its newest write that survives.
func (d *device) cut(percent int) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	cache := d.cache
	d.off, d.cache = true, nil
	d.changed.Broadcast()
	kept := map[int64]bool{}
	for i := len(cache) - 1; i >= 0; i-- {
		w := cache[i]
		if kept[w.at] || d.random.IntN(100) < percent {
			kept[w.at] = true
			d.counters.KeptBlocks++
			continue
		}
		if _, err := d.medium.WriteAt(w.before[:], w.at); err != nil {
			return err
		}
		d.counters.LostBlocks++
	}
	return nil
}

// powerOn ends a power cut.
func (d *device) powerOn() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.off = false
}

// set changes the mode, and the number of writes that are to fail. It does not end a power cut.
func (d *device) set(m mode, failing int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mode, d.failing = m, failing
	d.changed.Broadcast()
}

func (d *device) status() counters {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.counters
	c.CachedBlocks = len(d.cache)
	return c
}
