package simulation

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/simulation/internal/disk"
	"troupe/simulation/oracle"
)

// logRecorder wraps a broker's disk, and reports every new replica and every log write to the
// replica checker. It implements actors.Disk.
type logRecorder struct {
	disk.Logs
	broker *Broker
	level  id.Level                    // the highest feature level that the broker has set
	logs   map[id.Replica]*recordedLog // the most recently opened log of each replica
}

// watch checks a replica after each of its turns.
func (d *logRecorder) watch(r *replica.Replica) {
	s := r.RaftStatus()
	l := d.logs[s.Replica]
	if l == nil {
		return
	}
	l.raft, l.owner = s, r
	checker := d.broker.world.replicas
	checker.group(l.partition).stale.turned(s, checker.world.scheduler.Now())
	checker.world.damageMap.regained(l, s)
	// A snapshot is applied before it is written. Until then the log is behind, or holds entries
	// that the snapshot replaces.
	written := s.First <= l.first && s.Applied < l.first+id.Index(len(l.terms))
	if s.Applied > l.applied && written && !l.electedInMemory(s) {
		l.applied = s.Applied
		checker.applied(l, s.Applied)
		if h := checker.world.host; h != nil {
			h.feed.applied(checker.group(l.partition))
		}
	}
	for _, turned := range d.broker.world.hooks.turned {
		turned(l, s)
	}
	if s.Ready {
		checker.recordVoters(l.partition, s)
		d.settle(l, r)
	}
	if s.Role == partitions.RoleLeader && s.Term != l.led {
		l.led = s.Term
		checker.leads(l, s.Term)
	}
	d.broker.mayPanicAsleep(r)
}

// ended records that a replica's instance takes no more turns.
func (d *logRecorder) ended(r id.Replica) {
	if l := d.logs[r]; l != nil {
		l.ended = true
	}
}

// leaderless describes the replicas that know of no leader.
func (d *logRecorder) leaderless() string {
	s := ""
	for _, r := range slices.Sorted(maps.Keys(d.logs)) {
		if l := d.logs[r]; l.raft.Leader == 0 {
			s += fmt.Sprintf("; %v has no leader on %s (%v in term %d, %d voters, applied %d of %d)", l.partition,
				d.broker.name, l.raft.Role, l.raft.Term, l.raft.Voters, l.raft.Applied, l.first+id.Index(len(l.terms))-1)
		}
	}
	return s
}

// settle checks whether damaged replicas have been removed from a partition for good. Until a
// membership change is sealed, the replicas that it removes may still be needed.
func (d *logRecorder) settle(l *recordedLog, r *replica.Replica) {
	w := d.broker.world
	if w.damageMap.unhealthy(l.partition) == 0 || w.scheduler.Now() < l.membersCheckedAt+100*time.Millisecond {
		return
	}
	l.membersCheckedAt = w.scheduler.Now()
	if _, reached := r.Reached(); reached {
		s := r.Status()
		w.damageMap.settled(l.partition, func(r id.Replica) bool {
			return slices.ContainsFunc(slices.Concat(s.Voters, s.Learners), func(p partitions.Placed) bool { return p.Replica == r })
		})
	}
}

// Create implements actors.Disk.
func (d *logRecorder) Create(p id.Partition, r id.Replica, initial *partitions.Checkpoint, state partitions.HardState) error {
	d.broker.world.replicas.created(p, r, d.broker.identity)
	for _, created := range d.broker.world.hooks.created {
		created(p, initial)
	}
	return d.Logs.Create(p, r, initial, state)
}

// Open implements actors.Disk.
func (d *logRecorder) Open(p id.Partition, r id.Replica) (partitions.Log, error) {
	if p != catalog.Partition() {
		d.broker.checkGate("opened a partition")
	}
	log, err := d.Logs.Open(p, r)
	if err != nil {
		return nil, err
	}
	found := log.Recovered()
	d.broker.world.replicas.opened(r, found)
	l := &recordedLog{Log: log, checker: d.broker.world.replicas, partition: p, replica: r, state: found.HardState, first: found.First}
	if found.Base != nil {
		l.before = found.Base.Term
	}
	if d.broker.world.realFiles {
		l.drive = d.broker.drive
	}
	for _, opened := range d.broker.world.hooks.opened {
		opened(l)
	}
	if h := d.broker.world.damageMap.byReplica[r]; h != nil && (h.unhealthy || h.removed) {
		// An intact log is not enough if the checkpoint that it continues from is missing.
		based := found.Base != nil || found.Newest == nil
		h.baseless = !based
		if holes, err := log.Holes(); based && found.Damage == nil && err == nil && len(holes) == 0 && l.compactedIntact() {
			d.broker.world.damageMap.markIntact(r)
		}
		l.trusted = found.Last + 1
	}
	if len(found.Terms) > 0 { // the entries before the first known term are damaged
		l.terms = make([]id.Term, found.Terms[0].Index-found.First)
	}
	for i, t := range found.Terms {
		until := found.Last + 1
		if i+1 < len(found.Terms) {
			until = found.Terms[i+1].Index
		}
		if until < t.Index {
			d.broker.world.violate(oracle.NewViolation("log-order",
				"the log of replica %d of %v ends at entry %d, but has a term that starts at entry %d",
				r, p, found.Last, t.Index))
			break
		}
		for range until - t.Index {
			l.terms = append(l.terms, t.Term)
		}
	}
	d.logs[r] = l
	l.checker.reopened(l)
	l.checker.checkSurvivingStarts(l)
	if l.drive != nil {
		return committingLog{l}, nil
	}
	return l, nil
}

// recordedLog is a log that reports its writes to the replica checker.
type recordedLog struct {
	partitions.Log
	checker *ReplicaChecker
	drive   *disk.Drive // nil for the twin
	// compacted holds the headers of the batches that its manifest lists, if they were checked.
	compacted []batch.Header
	partition id.Partition
	replica   id.Replica
	state     partitions.HardState // as of the last Append
	// terms holds the term of each entry from first on. before is the term of the preceding entry.
	terms  []id.Term
	synced id.Index // the last entry that was durable at the last sync
	first  id.Index
	before id.Term
	// trusted is the first entry whose term is certain. Entries recovered from damaged files are
	// not.
	trusted id.Index
	// applied and led are the index and leader term that were last reported to the checker.
	applied id.Index
	led     id.Term
	// checkedStable is the last entry after which its stable offset was checked.
	checkedStable id.Index
	// checkedQueues is the last entry after which its queues were checked.
	checkedQueues id.Index
	// checkedSchemas is the last entry after which its schemas were checked.
	checkedSchemas id.Index
	// raft is its replica's status after its last turn.
	raft             replica.RaftStatus
	owner            *replica.Replica // its replica in the current or last instance
	ended, closed    bool             // the instance ends first; the log is closed after its last job
	membersCheckedAt time.Duration    // when settle last queried the replica's members
}

// runs reports whether the log's replica takes turns.
func (l *recordedLog) runs() bool { return l.owner != nil && !l.ended && !l.closed }

// term returns the term of an entry, or 0 if the log does not hold it.
func (l *recordedLog) term(i id.Index) id.Term {
	switch {
	case i+1 == l.first:
		return l.before
	case i < l.first || i >= l.first+id.Index(len(l.terms)):
		return 0
	}
	return l.terms[i-l.first]
}

// electedInMemory reports whether the last applied entry is a sole voter's election that is not durable
// yet. It has no effect, so the replica applies it at once, and a crash may lose it.
func (l *recordedLog) electedInMemory(s replica.RaftStatus) bool {
	if s.Voters != 1 || l.term(s.Applied) != s.Term {
		return false
	}
	e := l.checker.group(l.partition).entries[entryKey{s.Applied, s.Term}]
	return e.kind == partitions.EntryEmpty && !e.synced
}

// Append implements partitions.Log.
func (l *recordedLog) Append(writes []partitions.Write) error {
	writes = copyPayloads(writes)
	l.appending(writes)
	if err := l.Log.Append(writes); err != nil {
		return err
	}
	l.appended(writes)
	return nil
}

// appending records writes that may reach the disk from now on.
func (l *recordedLog) appending(writes []partitions.Write) {
	for _, appending := range l.checker.world.hooks.appending {
		appending(l, writes)
	}
	l.checker.appending(l.partition, l.replica, writes)
	l.checker.replacing(l, writes)
	if h := l.checker.world.host; h != nil {
		h.feed.appending(l.partition, writes)
	}
}

// appended records writes that the log has accepted.
func (l *recordedLog) appended(writes []partitions.Write) {
	for i := range writes {
		w := &writes[i]
		if s := w.Snapshot; s != nil {
			l.checker.saved(l, s)
			for _, installed := range l.checker.world.hooks.installed {
				installed(l, s)
			}
			l.terms, l.first, l.before = nil, s.Index+1, s.Term
			l.checker.applied(l, s.Index)
		}
		if w.Changed {
			l.checker.stored(l.replica, l.state, w.HardState)
			l.state = w.HardState
		}
		if n := len(w.Entries); n > 0 && w.Entries[0].Index >= l.first {
			l.terms = l.terms[:min(w.Entries[0].Index-l.first, id.Index(len(l.terms)))]
			l.synced, l.trusted = min(l.synced, w.Entries[0].Index-1), min(l.trusted, w.Entries[0].Index)
		}
		for j := range w.Entries {
			e := &w.Entries[j]
			l.checker.appended(l.partition, l.replica, e, l.term(e.Index-1))
			l.terms = append(l.terms, e.Term)
		}
	}
}

// Sync implements partitions.Log.
func (l *recordedLog) Sync() error {
	err := l.Log.Sync()
	if err == nil {
		l.madeDurable()
	}
	return err
}

// Close implements partitions.Log.
func (l *recordedLog) Close() error {
	l.closed = true
	return l.Log.Close()
}

// Discard implements partitions.Log.
func (l *recordedLog) Discard() error {
	l.closed = true
	return l.Log.Discard()
}

// madeDurable records that everything appended so far must survive any crash.
func (l *recordedLog) madeDurable() {
	last := l.first + id.Index(len(l.terms)) - 1
	l.checker.synced(l.replica, l.state, entryKey{last, l.term(last)})
	for i := last; i >= max(l.synced+1, l.first); i-- {
		if l.checker.durable(l.partition, i, l.term(i)) {
			break // and so are its predecessors
		}
	}
	l.synced = last
}

// Summaries returns the inner log's SummaryStore.
func (l *recordedLog) Summaries() partitions.SummaryStore { return disk.SummariesOf(l.Log) }

// CopiesPayloads implements partitions.Log, so that replicas use buffers that are poisoned
// when they are released.
func (l *recordedLog) CopiesPayloads() bool { return true }

// copyPayloads returns writes with their own payloads, which the checkers and a Twin keep.
func copyPayloads(writes []partitions.Write) []partitions.Write {
	writes = slices.Clone(writes)
	for i := range writes {
		entries := slices.Clone(writes[i].Entries)
		for k := range entries {
			entries[k].Payload = slices.Clone(entries[k].Payload)
		}
		writes[i].Entries = entries
	}
	return writes
}

// SaveQuarantine checks that a quarantine has a cause. Without a rollback, no replica can diverge, and
// only one with torn damage can lack entries that it has acknowledged.
func (d *logRecorder) SaveQuarantine(p id.Partition, r id.Replica, q partitions.StoredQuarantine) error {
	w := d.broker.world
	if h := w.damageMap.byReplica[r]; q.Diverged || h == nil || h.tornThrough == 0 {
		w.violate(falseQuarantine(p, r, q))
	}
	return d.Logs.SaveQuarantine(p, r, q)
}

func falseQuarantine(p id.Partition, r id.Replica, q partitions.StoredQuarantine) *oracle.Violation {
	invariant := "entries-lost"
	if q.Diverged {
		invariant = "false-quarantine"
	}
	return oracle.NewViolation(invariant, "no fault explains the quarantine of replica %d of %v: %s", r, p, q.Reason)
}
