package exchange

import (
	"sync"
	"sync/atomic"

	"troupe/partitions"
	"troupe/partitions/id"
)

// fetchBroker combines the roles that a fetch needs.
type fetchBroker interface {
	CatalogReader
	Clock
	PartitionLogs
	Watcher
}

// FetchSet is the set of partitions that one consumer reads. It stays registered with the broker
// between fetches, so a fetch only has to look at the entries that are due: those that are new,
// were moved by Seek, or whose partition has changed.
//
// Invariant: every entry is due, or is being read by the current fetch, or is at rest. An entry at
// rest has nothing to read at its offset, and becomes due when that may have changed.
//
// Its methods, and those of its entries, may be called on any goroutine.
type FetchSet struct {
	broker  fetchBroker
	waiting atomic.Bool // the current fetch waits for records

	mu        sync.Mutex // also guards the entries, and every Fetch of this set
	deferred  []func()   // calls of the broker that unlock makes
	entries   []*FetchEntry
	due       []*FetchEntry // in the order in which to serve them; some may have been removed
	polls     int           // entries that have a long poll
	downloads int           // entries that have a running download
	fetch     *Fetch        // the current fetch, or nil
	round     uint64        // number of fetches started
	isolation partitions.Isolation
	follower  bool // FetchRequest.Follower of the last fetch
	closed    bool

	byPartition map[id.Partition]*FetchEntry // only in the sets of a Parking
}

// FetchEntry is one partition of a FetchSet.
type FetchEntry struct {
	// Owner is the value that was passed to Add.
	Owner any

	set       *FetchSet
	partition id.Partition
	offset    id.Offset
	maxBytes  int
	index     int    // in set.entries; -1 once removed
	round     uint64 // of the last fetch that had a part for this entry
	part      int    // index of that part
	due       bool   // it is in set.due

	// unwatch cancels the registration with the Watcher, or is nil. While it is set, local is
	// current, and so are the bounds of a local partition.
	unwatch func()
	local   bool              // this broker serves the partition from its own replica
	bounds  partitions.Bounds // if not local, those of the leader's last empty response
	remoteState

	download *download // the latest, or nil
}

// NewFetchSet returns an empty set. The caller must close it.
func NewFetchSet(broker Broker) *FetchSet {
	return &FetchSet{
		broker: broker,
	}
}

// unlock releases mu and then makes the deferred calls, whose completions may need it.
func (s *FetchSet) unlock() {
	calls := s.deferred
	s.deferred = nil
	s.mu.Unlock()
	for _, call := range calls {
		call()
	}
}

// Add adds a partition, to be read from offset and up to maxBytes per fetch.
func (s *FetchSet) Add(p id.Partition, offset id.Offset, maxBytes int, owner any) *FetchEntry {
	s.mu.Lock()
	defer s.unlock()
	e := s.add(p)
	e.Owner, e.offset, e.maxBytes = owner, offset, maxBytes
	e.markDue()
	return e
}

func (s *FetchSet) add(p id.Partition) *FetchEntry {
	e := &FetchEntry{set: s, partition: p, index: -1, remoteState: remoteState{busy: minBusy}}
	if !s.closed {
		e.index = len(s.entries)
		s.entries = append(s.entries, e)
	}
	return e
}

// Close removes all entries and ends the wait of the current fetch. It may be called repeatedly.
func (s *FetchSet) Close() {
	s.mu.Lock()
	defer s.unlock()
	s.closed = true
	for len(s.entries) > 0 {
		s.entries[len(s.entries)-1].remove()
	}
	s.entries, s.due, s.byPartition = nil, nil, nil
	if s.fetch != nil {
		s.deferred = append(s.deferred, s.fetch.giveUp)
	}
}

// Seek sets where the next fetches read the partition, and how much. It makes the entry due.
func (e *FetchEntry) Seek(offset id.Offset, maxBytes int) {
	e.set.mu.Lock()
	defer e.set.unlock()
	e.offset, e.maxBytes = offset, maxBytes
	e.markDue()
}

// Remove takes the entry out of its set. A fetch that is in progress may still return a part for it.
func (e *FetchEntry) Remove() {
	e.set.mu.Lock()
	defer e.set.unlock()
	e.remove()
}

func (e *FetchEntry) removed() bool { return e.index < 0 }

func (e *FetchEntry) remove() {
	if e.removed() {
		return
	}
	s := e.set
	e.stopWatching()
	e.stopPoll()
	e.forgetDownload()
	last := len(s.entries) - 1
	s.entries[e.index], s.entries[last].index = s.entries[last], e.index
	s.entries[last] = nil
	s.entries, e.index = s.entries[:last], -1
	delete(s.byPartition, e.partition)
}

func (e *FetchEntry) markDue() {
	if !e.due && !e.removed() {
		e.due = true
		e.set.due = append(e.set.due, e)
	}
}

// takeDue empties the list of due entries and returns it.
func (s *FetchSet) takeDue() []*FetchEntry {
	due := s.due
	s.due = nil
	for _, e := range due {
		e.due = false
	}
	return due
}

// wake makes the entry due, and lets a waiting fetch look at it.
func (e *FetchEntry) wake() {
	e.markDue()
	if f := e.set.fetch; f != nil && f.stage == fetchWaiting {
		e.set.deferred = append(e.set.deferred, f.advance)
	}
}

// watch registers the entry with the Watcher, unless it is registered.
func (e *FetchEntry) watch() {
	if e.unwatch != nil {
		return
	}
	var bounds partitions.Bounds
	if s := e.set; s.follower {
		bounds, e.local, e.unwatch = s.broker.WatchFollower(e.partition, (*entryObserver)(e))
	} else {
		bounds, e.local, e.unwatch = s.broker.Watch(e.partition, (*entryObserver)(e))
	}
	if e.local {
		e.bounds = bounds
	}
}

func (e *FetchEntry) stopWatching() {
	if e.unwatch != nil {
		e.unwatch()
		e.unwatch = nil
	}
}

// entryObserver is a FetchEntry as a partitions.Observer.
type entryObserver FetchEntry

// Changed wakes the entry. A late call for an earlier registration only costs another check.
func (o *entryObserver) Changed() {
	e := (*FetchEntry)(o)
	e.set.mu.Lock()
	defer e.set.unlock()
	e.stopWatching()
	e.stopPoll() // it may wait at a former leader
	e.busy = max(e.busy, minBusy)
	e.wake()
}

// Waiting reports whether a fetch waits for the entry's partition.
func (o *entryObserver) Waiting() bool { return o.set.waiting.Load() }
