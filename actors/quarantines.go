package actors

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// quarantines remembers the replicas that a leader has shown to be outdated or diverged. Their files
// verify, so a restart would otherwise let them vote again. It is safe for concurrent use.
type quarantines struct {
	*shared

	mu sync.Mutex
	// unsaved has the quarantines that are not on disk: not yet, or the feature level is too low.
	unsaved map[id.Replica]partitions.StoredQuarantine
	// rebuilding has the space that was promised to the successor of each diverged replica.
	rebuilding map[id.Replica]int64
}

func newQuarantines(s *shared) *quarantines {
	return &quarantines{
		shared:  s,
		unsaved: map[id.Replica]partitions.StoredQuarantine{}, rebuilding: map[id.Replica]int64{},
	}
}

// note remembers a replica's failure if it must outlast a restart.
func (q *quarantines) note(r id.Replica, failure error) {
	if stored, lasts := replica.QuarantineToStore(failure); lasts {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.unsaved[r] = stored
	}
}

func (q *quarantines) pending(r id.Replica) (partitions.StoredQuarantine, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	stored, found := q.unsaved[r]
	return stored, found
}

// save writes a replica's quarantine, if it has one that is not on disk. It runs on the pool.
func (q *quarantines) save(p id.Partition, r id.Replica) error {
	stored, found := q.pending(r)
	if !found || q.level() < catalog.Integrity { // the catalog's replica can fail before the levelGate
		return nil
	}
	if err := q.seams.Disk.SaveQuarantine(p, r, stored); err != nil {
		return fmt.Errorf("cannot record that %s: %w", stored.Reason, err)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.unsaved, r)
	return nil
}

// load returns a replica's quarantine, or the zero value. It runs on the pool.
func (q *quarantines) load(p id.Partition, r id.Replica) (partitions.StoredQuarantine, error) {
	if stored, found := q.pending(r); found {
		return stored, nil
	}
	return q.seams.Disk.LoadQuarantine(p, r)
}

// reserveRoom reports whether the disk can hold a successor of a diverged replica beside its log, and
// beside the successors that were admitted before.
func (q *quarantines) reserveRoom(r id.Replica, bytes int64) bool {
	space, reserve := q.space.space()
	q.mu.Lock()
	defer q.mu.Unlock()
	if _, admitted := q.rebuilding[r]; admitted {
		return true
	}
	room := space.Free - reserve - reserve/10
	for _, promised := range q.rebuilding {
		room -= promised
	}
	if bytes > room {
		return false
	}
	q.rebuilding[r] = bytes
	return true
}

// remove removes a replica with erase, unless it has diverged, or stems from a copy and may have. Then its
// log is kept. It runs on the pool.
func (q *quarantines) remove(p id.Partition, r id.Replica, erase func(id.Partition, id.Replica) error) error {
	stored, err := q.load(p, r)
	if err != nil {
		return err
	}
	uncompared := q.readmission.active.Load() && stored.Err() == nil
	if stored.Diverged || uncompared {
		erase = q.diverged.keep
	}
	if err := erase(p, r); err != nil && !(errors.Is(err, partitions.ErrMisplaced) && q.reused(p, r)) {
		return err
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.unsaved, r)
	delete(q.rebuilding, r)
	return nil
}

// reused reports whether a restored catalog lists a replica that this disk has removed, or knows as one of
// another partition.
func (q *quarantines) reused(p id.Partition, r id.Replica) bool {
	state := q.newest.Load()
	restored := q.readmission.active.Load() || state != nil && state.NextReplica > catalog.MinSkippedIDs
	return restored && q.seams.Disk.Registered(r) && !slices.Contains(q.seams.Disk.Replicas(p), r)
}
