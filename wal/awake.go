package wal

import (
	"container/list"
	"sync"
	"sync/atomic"
)

// awakeLogs is the LRU list of a directory's logs that have files open: the last segment and the
// hard state. There may be far more logs than a process can open files. At the limit, a log that
// needs files evicts the least recently written log that is not in use. If all are in use, it waits
// for the first to become idle.
//
// A deferred append counts as a write when it reaches the segment.
//
// This cannot deadlock: a log enters before it writes, and never waits while it is in the list. A
// nil *awakeLogs has no limit.
type awakeLogs struct {
	maxLogs   func() int // nil: no limit
	displaced func()     // may be nil

	mu        sync.Mutex
	lru       list.List // of *Log, least recently written first
	closing   int       // evicted logs that have not closed their files yet
	waiting   atomic.Int32
	available *sync.Cond // signaled when a log is no longer in use, or has closed its files
}

func newAwakeLogs(o *SharedLimits) *awakeLogs {
	a := &awakeLogs{maxLogs: o.AwakeLogs, displaced: o.Displaced}
	a.available = sync.NewCond(&a.mu)
	return a
}

// enter adds l to the list, or marks it as most recently used. The caller holds l.writing.
func (a *awakeLogs) enter(l *Log) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if l.lruElement != nil {
		a.lru.MoveToBack(l.lruElement)
		return
	}
	a.shrink(1)
	l.lruElement = a.lru.PushBack(l)
}

// MakeRoom closes the files of logs until at most SharedLimits.AwakeLogs have any open.
func (s *Shared) MakeRoom() {
	s.awake.mu.Lock()
	defer s.awake.mu.Unlock()
	s.awake.shrink(0)
}

// shrink evicts logs until extra more fit within the limit. The caller holds a.mu, which is
// released during each eviction.
func (a *awakeLogs) shrink(extra int) {
	for a.maxLogs != nil && a.lru.Len()+a.closing+extra > max(a.maxLogs(), 1) {
		other := a.lockIdlest()
		if other == nil {
			a.waiting.Add(1) // from here on, Log.unlock signals
			other = a.lockIdlest()
			if other == nil {
				a.available.Wait()
			}
			a.waiting.Add(-1)
		}
		if other != nil {
			a.evict(other)
		}
	}
}

// lockIdlest locks and returns the least recently written log that is not in use, or returns nil.
// The caller holds a.mu.
func (a *awakeLogs) lockIdlest() *Log {
	for e := a.lru.Front(); e != nil; e = e.Next() {
		if l := e.Value.(*Log); l.writing.TryLock() {
			return l
		}
	}
	return nil
}

// evict closes l's files and unlocks it. The caller holds a.mu and l.writing.
func (a *awakeLogs) evict(l *Log) {
	a.remove(l)
	a.closing++
	a.mu.Unlock()
	_ = l.rest() // a failure poisons the log, and its next write reports that
	l.writing.Unlock()
	if a.displaced != nil {
		a.displaced()
	}
	a.mu.Lock()
	a.closing--
	a.available.Broadcast()
}

// leave removes a log whose files are closed. The caller holds l.writing.
func (a *awakeLogs) leave(l *Log) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if l.lruElement != nil {
		a.remove(l)
		a.available.Broadcast()
	}
}

// remove takes l out of the list. The caller holds a.mu.
func (a *awakeLogs) remove(l *Log) {
	a.lru.Remove(l.lruElement)
	l.lruElement = nil
}

// unlock releases l.writing, and wakes the goroutines that wait for a log to evict.
func (l *Log) unlock() {
	l.writing.Unlock()
	if a := l.awake; a != nil && a.waiting.Load() > 0 {
		a.mu.Lock()
		a.available.Broadcast()
		a.mu.Unlock()
	}
}
