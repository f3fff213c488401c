package simulation

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// logRecorder stands between a broker and its disk: it tells the replica checker of every replica that is made, and of everything that
// is written to its log. It is an actors.Disk.
type logRecorder struct {
	brokerDisk
	broker *Broker
	logs   map[id.Replica]*recordedLog // opened last
}

// watch looks at a replica after each of its turns.
func (d *logRecorder) watch(r *partitions.Replica) {
	s := r.RaftStatus()
	l := d.logs[s.Replica]
	if l == nil {
		return
	}
	l.stands, l.shown = s, r
	checker := d.broker.world.replicas
	// A snapshot is applied before it is on the disk: then the log is behind, or holds what the snapshot replaces.
	if s.Applied > l.applied && s.First <= l.first && s.Applied < l.first+id.Index(len(l.terms)) {
		l.applied = s.Applied
		checker.applied(l, s.Applied)
	}
	d.broker.world.compaction.leaderApplied(l, s)
	d.broker.world.transactions.checkReplica(l, s.Applied)
	d.broker.world.queues.checkReplica(l, s.Applied)
	if s.Ready {
		checker.counts(l.partition, s)
		d.settle(l, r)
	}
	if s.Role == partitions.RoleLeader && s.Term != l.led {
		l.led = s.Term
		checker.leads(l, s.Term)
	}
}

// leaderless describes the replicas that know of no leader.
func (d *logRecorder) leaderless() string {
	s := ""
	for _, r := range slices.Sorted(maps.Keys(d.logs)) {
		if l := d.logs[r]; l.stands.Leader == 0 {
			s += fmt.Sprintf(", replica %d of %v is %v in term %d with %d voters and has applied entry %d of %d",
				r, l.partition, l.stands.Role, l.stands.Term, l.stands.Voters, l.stands.Applied, l.first+id.Index(len(l.terms))-1)
		}
	}
	return s
}

// settle looks whether what was damaged is no longer among a partition's replicas, for good: before the seal of a change those that
// it removed may be needed yet.
func (d *logRecorder) settle(l *recordedLog, r *partitions.Replica) {
	w := d.broker.world
	if w.damageMap.sick(l.partition) == 0 || w.scheduler.Now() < l.asked+100*time.Millisecond {
		return
	}
	l.asked = w.scheduler.Now()
	if _, reached := r.Reached(); reached {
		s := r.Status()
		w.damageMap.settled(l.partition, func(r id.Replica) bool {
			return slices.ContainsFunc(slices.Concat(s.Voters, s.Learners), func(p partitions.Placed) bool { return p.Replica == r })
		})
	}
}

// Create implements actors.Disk.
func (d *logRecorder) Create(p id.Partition, r id.Replica, birth *partitions.Checkpoint, state partitions.HardState) error {
	d.broker.world.replicas.begun(p, r, d.broker.identity)
	return d.brokerDisk.Create(p, r, birth, state)
}

// Open implements actors.Disk.
func (d *logRecorder) Open(p id.Partition, r id.Replica) (partitions.Log, error) {
	log, err := d.brokerDisk.Open(p, r)
	if err != nil {
		return nil, err
	}
	found := log.Recovered()
	d.broker.world.replicas.opened(r, found)
	l := &recordedLog{Log: log, checker: d.broker.world.replicas, partition: p, replica: r, state: found.HardState, first: found.First}
	if found.Base != nil {
		l.before = found.Base.Term
	}
	l.disk, _ = d.brokerDisk.(*RealDisk)
	d.broker.world.compaction.opened(l)
	if h := d.broker.world.damageMap.harmed[r]; h != nil && (h.sick || h.needless) {
		// Without the checkpoint that it continues from a log is whole, and its replica is not.
		based := found.Base != nil || found.Newest == nil
		if holes, err := log.Holes(); based && found.Damage == nil && err == nil && len(holes) == 0 && l.compactedIntact() {
			d.broker.world.damageMap.whole(r)
		}
		l.trusted = found.Last + 1
	}
	if len(found.Terms) > 0 { // what lies in front of them is damaged, and of no known term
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
	if l.disk != nil {
		return committingLog{l}, nil
	}
	return l, nil
}

// recordedLog is a log whose writes the replica checker learns of.
type recordedLog struct {
	partitions.Log
	checker *ReplicaChecker
	disk    *RealDisk // nil for the twin
	// compacted holds the headers of the batches that its manifest lists, if they were checked.
	compacted []batch.Header
	partition id.Partition
	replica   id.Replica
	state     partitions.HardState // as of the last Append
	// terms are those of the entries from first on; before is that of the entry in front of them.
	terms  []id.Term
	synced id.Index // those up to it were durable at the last sync
	first  id.Index
	before id.Term
	// trusted is where the entries begin whose terms are known for sure: not those found in files that were damaged.
	trusted id.Index
	// applied and led are what the checker was told last.
	applied id.Index
	led     id.Term
	// checkedStable is the last entry after which its stable offset was checked.
	checkedStable id.Index
	// checkedQueues is the last entry after which its queues were checked.
	checkedQueues id.Index
	// stands is how its replica stood after its last turn.
	stands partitions.RaftStatus
	shown  *partitions.Replica // of this life, or the last one
	asked  time.Duration       // when its replica was asked last who the others are
}

// term is that of an entry; 0 where the log does not hold it.
func (l *recordedLog) term(i id.Index) id.Term {
	switch {
	case i+1 == l.first:
		return l.before
	case i < l.first || i >= l.first+id.Index(len(l.terms)):
		return 0
	}
	return l.terms[i-l.first]
}

// Append implements partitions.Log.
func (l *recordedLog) Append(writes []partitions.Write) error {
	l.appending(writes)
	if err := l.Log.Append(writes); err != nil {
		return err
	}
	l.appended(writes)
	return nil
}

// appending records writes that may reach the disk from now on.
func (l *recordedLog) appending(writes []partitions.Write) {
	l.checker.world.compaction.appending(l, writes)
	l.checker.appending(l.partition, writes)
	l.checker.replacing(l, writes)
}

// appended records writes that the log has accepted.
func (l *recordedLog) appended(writes []partitions.Write) {
	for i := range writes {
		w := &writes[i]
		if s := w.Snapshot; s != nil {
			l.checker.saved(l, s)
			l.checker.world.compaction.checkBase(l, s)
			l.terms, l.first, l.before = nil, s.Index+1, s.Term
			l.checker.applied(l, s.Index)
			if s.Queues != nil {
				l.checker.world.marks.count(MarkQueueInstalled)
			}
		}
		if w.Changed {
			l.checker.stored(l.replica, l.state, w.HardState)
			l.state = w.HardState
		}
		if n := len(w.Entries); n > 0 && w.Entries[0].Index >= l.first {
			l.terms = l.terms[:min(w.Entries[0].Index-l.first, id.Index(len(l.terms)))]
			l.synced = min(l.synced, w.Entries[0].Index-1)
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

// madeDurable records that everything appended so far must survive any crash.
func (l *recordedLog) madeDurable() {
	last := l.first + id.Index(len(l.terms)) - 1
	l.checker.synced(l.replica, l.state, entryKey{last, l.term(last)})
	for i := max(l.synced+1, l.first); i <= last; i++ {
		l.checker.durable(l.partition, i, l.term(i))
	}
	l.synced = last
}
