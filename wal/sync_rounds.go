package wal

import (
	"sync"

	"troupe/wal/internal/device"
)

// syncRounds orders the fsyncs of files whose data is already on the device, so that they share one commit
// of the file system's journal. The first caller of a round causes that commit, and the others then find
// little left to do. Unlike a syncfs, a round writes no other file's pages, such as scratch slots.
//
// Every caller does its own fsync, so durability does not depend on the order.
type syncRounds struct {
	leading sync.Mutex // held by the first caller of the round in progress

	mu   sync.Mutex
	next chan struct{} // closed after the next round's first fsync; nil until that round has a caller
}

// sync calls fsync in the next round.
func (r *syncRounds) sync(fsync func() error) error {
	round, first := r.join()
	if !first {
		<-round
		return fsync()
	}
	defer close(round)
	r.leading.Lock()
	defer r.leading.Unlock()
	r.mu.Lock()
	r.next = nil
	r.mu.Unlock()
	return fsync()
}

func (r *syncRounds) join() (round chan struct{}, first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if first = r.next == nil; first {
		r.next = make(chan struct{})
	}
	return r.next, first
}

// syncTail makes the content of the last segment durable: in a round if the device is saturated, or the
// journal stalled.
func (l *Log) syncTail() error {
	if dirty := l.dirtyBytes(); !l.catchingUp {
		l.pacer.BeginSync(dirty)
		defer l.pacer.EndSync(dirty)
		l.pacer.BeginPriority()
		defer l.pacer.EndPriority()
	}
	t, grouped := l.tail.(*groupedTail)
	if !grouped || !t.covered || l.journal == nil || !l.saturated() && !l.journal.stalled.Load() {
		return l.tail.Sync()
	}
	if err := device.Unpaced.WriteBack(l.sys.writeBack, l.dirtyRange()); err != nil {
		return err
	}
	return t.group.rounds.sync(t.tail.Sync)
}
