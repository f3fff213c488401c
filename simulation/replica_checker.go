package simulation

import (
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// ReplicaChecker records the history of every replica, across restarts and wiped disks, and checks
// each step against it. It examines only what the step changed.
type ReplicaChecker struct {
	world    *World
	groups   map[id.Partition]*group
	replicas map[id.Replica]*replicaRecord
	// deposed counts, for each node, how often one of its leaders was succeeded.
	deposed    map[id.Node]int
	placements *placementChecker
}

// group is the state shared by all replicas of a partition.
type group struct {
	partition id.Partition
	leaders   map[id.Term]id.Replica
	entries   map[entryKey]entrySum
	// appending has the start of each append that has not succeeded yet.
	appending map[attempt]time.Duration
	// starts has the log start entries that went to a log. One may survive a failed append, and a sole
	// voter never appends it again.
	starts   []partitions.Entry
	reported reportedStart
	// committed has the term of each entry that any replica has applied, from entry 1 on, or 0 if
	// it is unknown.
	committed   []id.Term
	next        id.Offset    // the offset after the last committed batch; -1 if unknown
	time        id.Timestamp // of the newest committed entry that has a timestamp
	timed       id.Index     // the last entry that was compared with time
	sequences   map[sequence]id.Index
	written     []written  // the committed idempotent batches and producer expiries
	applied     id.Index   // the highest of any replica; beyond committed if its log was damaged
	gaps        bool       // some committed entries are unknown
	replicas    int        // the number of replicas ever created
	agesChecked id.Index   // at least this many committed entries are below the last log start that was checked
	leader      id.Replica // the most recently elected replica
	stale       staleLeaders
	// voters is the number of voters of the newest ready leader. prevVoters is the number before
	// the time changed.
	voters, prevVoters int
	joint              bool
	changed            time.Duration
	// inheriting is set from a recovery until a replica leads again.
	inheriting bool
	// sealed is set once the voters from before the last change are no longer needed.
	sealed bool
	// minReplicas is the lowest replication factor that was requested recently, at the time since,
	// or 0.
	minReplicas int
	since       time.Duration

	// A long run has dropped the entries before forgotten. producers is the result of their batches,
	// and passed is above the first sequence of each, by producer and epoch.
	forgotten id.Index
	producers producerWindows
	passed    map[sequence]int32
}

// entryKey identifies a Raft entry. Two logs that hold the same key are identical up to it.
type entryKey struct {
	index id.Index
	term  id.Term
}

// entrySum summarizes an entry's bytes and its predecessor.
type entrySum struct {
	sum      uint32
	before   id.Term // of the preceding entry; 0 if unknown
	time     id.Timestamp
	kind     partitions.EntryType
	batch    bool
	header   batch.Header
	commands []byte                    // the batch, only in the catalog
	expiry   partitions.ProducerExpiry // of an EntryExpiry
	only     id.Replica                // the one replica that has appended it; 0 if several have
	size     int                       // of the payload
	appended time.Duration             // when the first log got it
	synced   bool                      // some log has made it durable
}

// sequence identifies an idempotent batch, which must appear in a partition only once.
type sequence struct {
	producer id.Producer
	epoch    int16
	first    int32
}

// replicaRecord is the state that a replica must not lose.
type replicaRecord struct {
	partition id.Partition
	node      id.Node
	durable   partitions.HardState // as of the last sync; no crash may roll it back
	// last is the newest entry that was reported durable and not replaced since. Its term is 0 if unknown.
	last    entryKey
	applied id.Index
	// first is the first entry of its log when it was last opened or applied entries, at the time used.
	first id.Index
	used  time.Duration
}

func newReplicaChecker(w *World) *ReplicaChecker {
	return &ReplicaChecker{
		world: w, groups: map[id.Partition]*group{}, replicas: map[id.Replica]*replicaRecord{},
		deposed: map[id.Node]int{}, placements: newPlacementChecker(w),
	}
}

func (l *ReplicaChecker) group(p id.Partition) *group {
	g := l.groups[p]
	if g == nil {
		g = &group{
			partition: p, leaders: map[id.Term]id.Replica{}, entries: map[entryKey]entrySum{}, next: -1, sequences: map[sequence]id.Index{},
			producers: producerWindows{}, passed: map[sequence]int32{},
		}
		l.groups[p] = g
	}
	return g
}

// created records that a replica was created on a node. No other replica may ever have its ID.
func (l *ReplicaChecker) created(p id.Partition, r id.Replica, node id.Node) {
	c := l.replicas[r]
	if c == nil {
		l.replicas[r] = &replicaRecord{partition: p, node: node}
		l.group(p).replicas++
		return
	}
	if c.node != node || c.partition != p {
		l.world.violate(oracle.NewViolation("replica-id-reused",
			"replica %d of %v was created on node %v, but that replica ID belonged to %v on node %v",
			r, p, node, c.partition, c.node))
	}
}

// opened checks that a recovered replica has kept its durable term and vote. A log that reports
// damage is exempt.
func (l *ReplicaChecker) opened(r id.Replica, found partitions.Recovered) {
	c := l.replicas[r]
	if c == nil || found.Damage != nil {
		return
	}
	if found.HardState.Commit > found.Last {
		l.world.violate(oracle.NewViolation("commit-beyond-log",
			"replica %d of %v was opened with commit index %d, but its log ends at entry %d",
			r, c.partition, found.HardState.Commit, found.Last))
	}
	switch was, is := c.durable, found.HardState; {
	case is.Term < was.Term:
		l.world.violate(oracle.NewViolation("term-forgotten",
			"replica %d of %v had persisted term %d, but was in term %d after reopening",
			r, c.partition, was.Term, is.Term))
	case is.Term == was.Term && was.Vote != 0 && is.Vote != was.Vote:
		l.world.violate(oracle.NewViolation("vote-forgotten",
			"replica %d of %v had persisted its vote for replica %d in term %d, "+
				"but after reopening its vote was for replica %d",
			r, c.partition, was.Vote, was.Term, is.Vote))
	}
	c.applied = 0
}

// stored checks a hard state against the previous one of the same instance.
func (l *ReplicaChecker) stored(r id.Replica, was, is partitions.HardState) {
	switch {
	case is.Term < was.Term || is.Commit < was.Commit:
		l.world.violate(oracle.NewViolation("hard-state-fell", "replica %d lowered its term or commit index: its "+
			"hard state changed from %+v to %+v",
			r, was, is))
	case is.Term == was.Term && was.Vote != 0 && is.Vote != was.Vote:
		l.world.violate(oracle.NewViolation("voted-twice",
			"replica %d voted for replica %d in term %d, but had already voted for replica %d in the same term",
			r, is.Vote, is.Term, was.Vote))
	}
}

// synced records a hard state and a last entry that must survive any crash.
func (l *ReplicaChecker) synced(r id.Replica, s partitions.HardState, last entryKey) {
	if c := l.replicas[r]; c != nil {
		c.durable, c.last = s, last
	}
}

// replacing records that a log no longer has to keep the entries that writes replace.
func (l *ReplicaChecker) replacing(log *recordedLog, writes []partitions.Write) {
	c := l.replicas[log.replica]
	if c == nil {
		return
	}
	for i := range writes {
		if w := &writes[i]; w.Snapshot != nil {
			c.last = entryKey{}
		} else if len(w.Entries) > 0 && w.Entries[0].Index <= c.last.index {
			before := w.Entries[0].Index - 1
			c.last = entryKey{before, log.term(before)}
		}
	}
}

// reopened checks that a log which reports no damage has the last entry that it reported durable.
func (l *ReplicaChecker) reopened(log *recordedLog) {
	c, found := l.replicas[log.replica], log.Recovered()
	if c != nil {
		c.first, c.used = log.first, l.world.scheduler.Now()
	}
	if c == nil || found.Damage != nil {
		return
	}
	term := log.term(c.last.index)
	if found.Last < c.last.index || term != 0 && c.last.term != 0 && term != c.last.term {
		l.world.violate(oracle.NewViolation("entry-forgotten",
			"replica %d of %v had persisted entry %d of term %d, but after reopening its log ends at entry %d "+
				"and has term %d at that index",
			log.replica, c.partition, c.last.index, c.last.term, found.Last, term))
	}
}

// appended checks an entry against all others with its index and term. A sole voter may lose a
// whole term of which nothing reached a client or another replica, and then start it again.
func (l *ReplicaChecker) appended(p id.Partition, r id.Replica, e *partitions.Entry, before id.Term) {
	g := l.group(p)
	key := entryKey{e.Index, e.Term}
	sum := entrySum{sum: crc32.Checksum(e.Payload, engine.Castagnoli) ^ uint32(e.Type)<<24 ^ uint32(e.AppendTime), before: before, time: e.AppendTime}
	sum.kind, sum.size, sum.appended = e.Type, len(e.Payload), l.world.scheduler.Now()
	if began, ok := g.appending[attempt{key, e.AppendTime}]; ok {
		sum.appended = began
		delete(g.appending, attempt{key, e.AppendTime})
	}
	was, known := g.entries[key]
	if known && was.only != r {
		was.only = 0
		g.entries[key] = was
	}
	switch {
	case !known, was.sum != sum.sum && g.mayRewrite(was, r):
		sum.only = r
		if e.Type == partitions.EntryBatch {
			sum.header, _ = batch.ParseHeader(e.Payload)
			sum.batch = true
			if p == catalog.Partition() {
				l.recordCommands(e.Payload)
				sum.commands = slices.Clone(e.Payload)
			}
		}
		if e.Type == partitions.EntryExpiry {
			sum.expiry, _ = partitions.ParseProducerExpiry(e.Payload)
		}
		g.entries[key] = sum
		if e.Type == partitions.EntryLogStart {
			l.startProposed(g, e)
		}
	case was.sum != sum.sum:
		l.world.violate(oracle.NewViolation("log-matching",
			"replica %d of %v holds entry %d of term %d, but another replica has different bytes for that entry",
			r, p, e.Index, e.Term))
	case was.before != 0 && before != 0 && was.before != before:
		l.world.violate(oracle.NewViolation("log-matching",
			"replica %d of %v holds entry %d of term %d, and the preceding entry has term %d on this replica "+
				"but term %d on another",
			r, p, e.Index, e.Term, before, was.before))
	}
}

// mayRewrite reports whether replica r may have lost an entry, and write another with its index and term.
func (g *group) mayRewrite(was entrySum, r id.Replica) bool {
	return !was.synced && (g.replicas <= 1 || g.voters == 1 && was.only == r)
}

// durable records that an entry must survive any crash, and reports whether that was known.
func (l *ReplicaChecker) durable(p id.Partition, i id.Index, term id.Term) (already bool) {
	g, key := l.group(p), entryKey{i, term}
	if e, known := g.entries[key]; known {
		already, e.synced = e.synced, true
		g.entries[key] = e
	}
	return already
}

// applied checks the entries that a replica applies against those that others have applied.
func (l *ReplicaChecker) applied(log *recordedLog, through id.Index) {
	p, r := log.partition, log.replica
	c := l.replicas[r]
	if c == nil || through <= c.applied {
		return
	}
	g := l.group(p)
	g.applied = max(g.applied, through)
	// Earlier entries are covered by the initial checkpoint or a snapshot, whose own entry
	// represents them.
	from := max(c.applied+1, log.first-1, 1)
	c.applied, c.first, c.used = through, log.first, l.world.scheduler.Now()
	for i := from; i <= through && l.world.broken == nil; i++ {
		term := log.term(i)
		if term == 0 && i < log.first || i < log.trusted {
			continue // its checkpoint is invalid, or the entry may be damaged
		}
		if known := g.term(i); known == 0 {
			l.commit(g, r, i, term)
		} else if known != term {
			l.world.violate(oracle.NewViolation("applied-differs",
				"replica %d of %v applied entry %d with term %d, but it was applied earlier with term %d",
				r, p, i, term, known))
		}
	}
	last := id.Index(len(g.committed))
	l.world.compaction.committed(g, entryKey{last, g.term(last)})
	l.world.followerProbe.applied(placement{p, c.node}, through, last)
}

// term returns the term of a committed entry, or 0 if it is unknown.
func (g *group) term(i id.Index) id.Term {
	if i < 1 || i > id.Index(len(g.committed)) {
		return 0
	}
	return g.committed[i-1]
}

// committedEnd returns the offset after the last committed batch, or -1 if it is unknown.
func (g *group) committedEnd() id.Offset {
	if g.applied > id.Index(len(g.committed)) {
		return -1
	}
	return g.next
}

// commit records an entry that is applied for the first time. It checks that offsets are dense and
// that no producer sequence appears twice.
func (l *ReplicaChecker) commit(g *group, r id.Replica, i id.Index, term id.Term) {
	late := i <= id.Index(len(g.committed))
	for id.Index(len(g.committed)) < i {
		if id.Index(len(g.committed)) < i-1 {
			g.next, g.gaps = -1, true
		}
		g.committed = append(g.committed, 0)
	}
	g.committed[i-1] = term
	if late {
		return // its successors have been checked already
	}
	e, known := g.entries[entryKey{i, term}]
	if !known {
		g.next, g.gaps = -1, g.gaps || i > 1 // index 1 is the initial checkpoint, not an entry
		return
	}
	if len(l.world.wrongClocks) > 0 && (e.kind == partitions.EntryRedate || g.timed != i-1) {
		g.time = 0 // a missed entry may have been an EntryRedate, too
	}
	g.timed = i
	if e.time != 0 && e.time < g.time { // raft's own entries have no timestamp
		l.world.violate(oracle.NewViolation("entry-time-fell",
			"entry %d of %v, applied by replica %d, has timestamp %d, but an earlier entry has the later timestamp %d",
			i, g.partition, r, e.time, g.time))
	}
	g.time = max(g.time, e.time)
	switch e.kind {
	case partitions.EntryGap:
		g.next = -1
	case partitions.EntryRename, partitions.EntryReuse:
		g.rename(i, e.kind)
	case partitions.EntryExpiry:
		l.world.marks.count(MarkProducersExpired)
		g.written = append(g.written, written{index: i, expired: e.expiry.Through})
	}
	if !e.batch {
		return
	}
	if g.next >= 0 && e.header.BaseOffset != g.next {
		l.world.violate(oracle.NewViolation("dense-offsets",
			"entry %d of %v, applied by replica %d, starts at offset %d, expected %d",
			i, g.partition, r, e.header.BaseOffset, g.next))
	}
	g.next = e.header.NextOffset()
	l.world.recordAppend(g, r, &e.header)
	if e.commands != nil {
		l.placements.committed(e.header.BaseOffset, e.commands)
	}
	if e.header.Producer == batch.NoProducer {
		return
	}
	if e.header.Control() {
		g.write(i, e.header)
		return
	}
	key := sequence{e.header.Producer, e.header.Epoch, e.header.FirstSequence}
	if other, twice := g.sequences[key]; twice {
		l.world.violate(oracle.NewViolation("sequence-twice",
			"entries %d and %d of %v both have producer ID %d and sequence %d",
			other, i, g.partition, key.producer, key.first))
	}
	if key.first < g.passed[sequence{producer: key.producer, epoch: key.epoch}] {
		l.world.violate(oracle.NewViolation("sequence-twice",
			"entry %d of %v has producer ID %d and sequence %d, which a deleted entry had reached already",
			i, g.partition, key.producer, key.first))
	}
	g.sequences[key] = i
	g.write(i, e.header)
}

// leads checks that a new leader is the only one in its term, and that it holds every entry
// committed before.
func (l *ReplicaChecker) leads(log *recordedLog, term id.Term) {
	p, r := log.partition, log.replica
	g := l.group(p)
	if other, known := g.leaders[term]; known {
		if other != r {
			l.world.violate(oracle.NewViolation("two-leaders", "replicas %d and %d of %v are both leaders in term %d",
				other, r, p, term))
		}
		return
	}
	if g.leader != 0 {
		l.deposed[l.nodeOf(g.leader)]++
		if l.world.operator.moving(p) {
			l.world.marks.count(MarkLedOnMoving)
		}
	}
	g.leaders[term], g.leader, g.inheriting = r, r, false
	l.world.recordElection(p, r, term)
	if p == catalog.Partition() {
		l.world.cluster.disturbRaise(200 * time.Millisecond)
	}
	for later := range g.leaders { // any order: only existence matters
		if later > term {
			return // elected by late votes, so it may lack what later terms have committed
		}
	}
	last := id.Index(len(g.committed))
	for last > 0 && (g.term(last) == 0 || g.term(last) >= term) {
		last--
	}
	if last+1 < log.first || last < log.trusted {
		return // it has applied more than that, or the entry may be damaged
	}
	if holds := log.term(last); last > 0 && holds != g.term(last) {
		l.world.violate(oracle.NewViolation("leader-completeness",
			"replica %d of %v is the leader in term %d, but lacks committed entry %d of term %d: "+
				"its entry at that index has term %d",
			r, p, term, last, g.term(last), holds))
	}
}

// forgetVote drops a replica's durable hard state, after undetectable damage may have rolled it
// back.
func (l *ReplicaChecker) forgetVote(r id.Replica) {
	if c := l.replicas[r]; c != nil {
		c.durable = partitions.HardState{}
	}
}

// nodeOf returns a replica's node, or 0 if it was never created.
func (l *ReplicaChecker) nodeOf(r id.Replica) id.Node {
	if c := l.replicas[r]; c != nil {
		return c.node
	}
	return 0
}

// led returns the most recently elected leader of each partition, in partition order.
func (l *ReplicaChecker) led() []id.Replica {
	var all []id.Replica
	for _, p := range slices.SortedFunc(maps.Keys(l.groups), id.Partition.Compare) {
		if g := l.groups[p]; g.leader != 0 && (l.world.long == nil || !l.world.deleted[p]) {
			all = append(all, g.leader)
		}
	}
	return slices.Clip(all)
}
