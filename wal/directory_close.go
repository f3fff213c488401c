package wal

import (
	"errors"
	"fmt"
	"sync"

	"troupe/wal/internal/fsys"
)

// backgroundCalls tracks the calls that change a directory without an open log. Their callers
// do not wait for them, and after Close the files may belong to another opening.
type backgroundCalls struct {
	mu      sync.Mutex
	stopped bool // once set, running only decreases
	running sync.WaitGroup
}

// begin reports whether a call may change the directory. If so, it must call end afterwards.
func (b *backgroundCalls) begin() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.stopped {
		b.running.Add(1)
	}
	return !b.stopped
}

func (b *backgroundCalls) end() { b.running.Done() }

// stop rejects further calls, and waits for those that have begun.
func (b *backgroundCalls) stop() {
	b.mu.Lock()
	b.stopped = true
	b.mu.Unlock()
	b.running.Wait()
}

// Close releases the directory. Every log must have been closed: otherwise it returns an error that
// unwraps to ErrOpen. It waits for running calls of Space, CompactRegister, SaveScrubProgress,
// Abandoned and DeleteAbandoned. Later calls of these, and of Open, change no file.
func (d *Directory) Close() error {
	d.mu.Lock()
	open := len(d.open)
	d.closed = open == 0
	d.mu.Unlock()
	if open > 0 {
		return fmt.Errorf("cannot close data directory %s with %d open logs: %w", d.path, open, ErrOpen)
	}
	d.background.stop() // without mu, which those calls take
	d.mu.Lock()
	defer d.mu.Unlock()
	d.journal.Close()
	return errors.Join(d.register.file.Close(), d.creations.close(), fsys.Unlock(d.lock))
}
