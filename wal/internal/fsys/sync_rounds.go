package fsys

import "sync"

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

// JoinsRounds reports whether the tail is on the data directory's own file system.
func (t *GroupedTail) JoinsRounds() bool { return t.covered }

// SyncInRound is Sync for a tail whose data is already on the device.
func (t *GroupedTail) SyncInRound() error { return t.group.rounds.sync(t.Tail.Sync) }
