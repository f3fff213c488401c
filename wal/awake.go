package wal

import (
	"container/list"
	"sync"
	"sync/atomic"
)

// awakeLogs are the logs of a directory that hold files open: the last segment and the hard state. There may be far more logs
// than a process may open files. Above a bound, who needs files has another log rest: the one that was written to longest ago and
// is not written to at this moment. Where all are, it waits for the first that is not.
//
// That is no deadlock: a log enters before it writes, and never waits while it has a place. Nil has room for all.
type awakeLogs struct {
	most      func() int // nil: any number
	displaced func()     // nil: nobody is told

	mu      sync.Mutex
	order   list.List // of *Log; the one written to longest ago is in front
	closing int       // logs that have lost their place and not closed their files yet
	waiting atomic.Int32
	free    *sync.Cond // some log is not in use any more, or has closed its files
}

func newAwakeLogs(o *Options) *awakeLogs {
	a := &awakeLogs{most: o.AwakeLogs, displaced: o.Displaced}
	a.free = sync.NewCond(&a.mu)
	return a
}

// enter gives a log a place, or notes that it is used again. The caller holds its lock for writing.
func (a *awakeLogs) enter(l *Log) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if l.place != nil {
		a.order.MoveToBack(l.place)
		return
	}
	a.shrink(1)
	l.place = a.order.PushBack(l)
}

// MakeRoom has logs rest until no more hold files than Options.AwakeLogs tells: for whoever is about to open other files.
func (d *Directory) MakeRoom() {
	d.awake.mu.Lock()
	defer d.awake.mu.Unlock()
	d.awake.shrink(0)
}

// shrink has logs rest until so many more may wake. The lock is held, but not while they do.
func (a *awakeLogs) shrink(more int) {
	for a.most != nil && a.order.Len()+a.closing+more > max(a.most(), 1) {
		other := a.idlest()
		if other == nil {
			a.waiting.Add(1) // from here on, whoever stops writing tells
			if other = a.idlest(); other == nil {
				a.free.Wait()
			}
			a.waiting.Add(-1)
		}
		if other != nil {
			a.displace(other)
		}
	}
}

// idlest returns the least recently written log that is not in use, locked for writing, or nil.
// The lock is held.
func (a *awakeLogs) idlest() *Log {
	for e := a.order.Front(); e != nil; e = e.Next() {
		if l := e.Value.(*Log); l.writing.TryLock() {
			return l
		}
	}
	return nil
}

// displace has a log rest that is locked for writing.
func (a *awakeLogs) displace(l *Log) {
	a.remove(l)
	a.closing++
	a.mu.Unlock()
	_ = l.rest() // a failure poisons it, and is told to its owner by the next write
	l.writing.Unlock()
	if a.displaced != nil {
		a.displaced()
	}
	a.mu.Lock()
	a.closing--
	a.free.Broadcast()
}

// leave takes a log's place, whose files are closed. The caller holds its lock for writing.
func (a *awakeLogs) leave(l *Log) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if l.place != nil {
		a.remove(l)
		a.free.Broadcast()
	}
}

// remove takes a log out of order. The lock is held.
func (a *awakeLogs) remove(l *Log) {
	a.order.Remove(l.place)
	l.place = nil
}

// unlock ends the use of the writer's fields, and tells who waits for a log that is not in use.
func (l *Log) unlock() {
	l.writing.Unlock()
	if a := l.awake; a != nil && a.waiting.Load() > 0 {
		a.mu.Lock()
		a.free.Broadcast()
		a.mu.Unlock()
	}
}
