package simulation

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/simulation/internal/disk"
	"troupe/simulation/oracle"
)

// forkChecker checks the replicas after a rollback, by the contents of their logs. They must converge
// on one history. A replica must be quarantined as diverged if, and only if, it had committed an entry
// that this history lacks.
type forkChecker struct {
	phase *rollback
	world *World
	disks map[*Broker]*forkDisk // of each broker's newest instance
	lossy map[*Broker]bool      // its disk has lost durable data
	moved map[id.Partition]bool // a reassignment was under way while the snapshots were taken
	// recovered has the deadlocked partitions in which the operator has given up one history.
	recovered map[id.Partition]bool
	// replicas has what is known of each replica since the rollback. The histories may share an ID.
	replicas map[partitions.Placed]*forkReplica
	terms    map[id.Partition][]id.Term // in which leaders were elected since then
	// unsure has the replicas that the catalog's uncommitted entries from before the loss would add.
	unsure map[partitions.Placed]id.Partition
	// scanned has the catalog's replicas whose entries are reflected in unsure.
	scanned map[partitions.Placed]bool
}

type forkReplica struct {
	partition id.Partition
	broker    *Broker
	applied   id.Index  // the highest of any instance
	term      id.Term   // likewise
	next      id.Offset // after the records that its newest instance has applied
	// tip has its last committed entries when its log was first opened, or opened in quarantine. They go
	// back to one with a timestamp, because Raft's own entries can be equal in both histories.
	tip        []partitions.Entry
	reached    bool      // a leader has had it quarantined, or has extended its log beyond tip
	assignment id.Offset // the version that its configuration follows, if its partition has moved
	diverged   bool      // it was quarantined as diverged
	stored     bool      // and that is durable
	complete   bool      // tip is from after that
	// If its partition has moved: its voters, the two sides of a joint configuration, and the last broker
	// whose vote it could not count.
	voters, incoming, outgoing []partitions.Placed
	rival                      id.Node
}

// forkDisk is the disk of a broker instance. It bypasses the ReplicaChecker.
type forkDisk struct {
	*logRecorder
	checker *forkChecker
	open    map[id.Replica]partitions.Log
	status  map[id.Replica]replica.RaftStatus // after the last turn with the open log
}

func newForkChecker(x *rollback) *forkChecker {
	return &forkChecker{
		phase: x, world: x.world, disks: map[*Broker]*forkDisk{}, lossy: map[*Broker]bool{},
		replicas: map[partitions.Placed]*forkReplica{}, terms: map[id.Partition][]id.Term{},
		moved: map[id.Partition]bool{}, recovered: map[id.Partition]bool{},
		unsure: map[partitions.Placed]id.Partition{}, scanned: map[partitions.Placed]bool{},
	}
}

// attach returns the disk for a new instance of a broker.
func (c *forkChecker) attach(b *Broker) *forkDisk {
	c.disks[b] = &forkDisk{b.logs, c, map[id.Replica]partitions.Log{}, map[id.Replica]replica.RaftStatus{}}
	return c.disks[b]
}

// rolledBack records that a broker's disk has lost durable data.
func (c *forkChecker) rolledBack(b *Broker) {
	c.lossy[b] = true
	clear(c.terms)
	for _, r := range c.replicas { // any order: the replicas are independent
		if r.tip, r.reached = nil, false; r.broker == b {
			r.applied, r.assignment, r.voters, r.incoming, r.outgoing = 0, 0, nil, nil, nil
		}
	}
}

func (c *forkChecker) afterLoss() bool { return len(c.lossy) > 0 }

// Create implements actors.Disk.
func (d *forkDisk) Create(p id.Partition, r id.Replica, initial *partitions.Checkpoint, s partitions.HardState) error {
	c := d.checker
	if initial == nil && c.world.injecting && !c.afterLoss() {
		c.moved[p] = true
	}
	if wanted, found := c.unsure[d.placed(r)]; !found || wanted != p || c.world.replicas.replicas[r] == nil {
		c.world.replicas.created(p, r, d.broker.identity)
	}
	return d.Logs.Create(p, r, initial, s)
}

func (d *forkDisk) placed(r id.Replica) partitions.Placed {
	return partitions.Placed{Replica: r, Node: d.broker.identity}
}

// sortedReplicas returns the keys of replicas in a fixed order.
func (c *forkChecker) sortedReplicas() []partitions.Placed {
	return slices.SortedFunc(maps.Keys(c.replicas), func(a, b partitions.Placed) int {
		return cmp.Or(cmp.Compare(a.Replica, b.Replica), cmp.Compare(a.Node, b.Node))
	})
}

// Open implements actors.Disk.
func (d *forkDisk) Open(p id.Partition, r id.Replica) (partitions.Log, error) {
	delete(d.status, r)
	log, err := d.Logs.Open(p, r)
	if err != nil {
		return nil, err
	}
	d.open[r] = log
	if p == catalog.Partition() && d.checker.afterLoss() {
		d.scanOpened(r, log)
	}
	known := d.checker.replicas[d.placed(r)]
	if known == nil || known.partition != p {
		known = &forkReplica{partition: p, broker: d.broker}
		d.checker.replicas[d.placed(r)] = known
	}
	if found := log.Recovered(); known.diverged {
		end := max(found.HardState.Commit, known.applied)
		reused := func(t partitions.TermStart) bool { return slices.Contains(d.checker.terms[p], t.Term) }
		if slices.ContainsFunc(found.Terms, reused) {
			end = found.Last // Raft cannot replace entries of a term that had two leaders
		}
		known.tip, known.complete = tipAt(log, end), true
	} else if known.tip == nil {
		known.tip = tipAt(log, found.HardState.Commit)
	}
	return log, nil
}

// tipAt returns a log's entries from index back to one with a timestamp, or nil if it lacks any of them.
func tipAt(log partitions.Log, index id.Index) (tip []partitions.Entry) {
	for {
		e, found := entryAt(log, index-id.Index(len(tip)))
		if !found {
			return nil
		}
		if tip = append(tip, e); e.AppendTime != 0 {
			return tip
		}
	}
}

func entryAt(log partitions.Log, i id.Index) (e partitions.Entry, found bool) {
	entries, err := log.Entries(i, i+1, 0)
	if err != nil || len(entries) == 0 {
		return e, false
	}
	e = entries[0]
	e.Payload = slices.Clone(e.Payload)
	return e, true
}

func equalEntries(a, b partitions.Entry) bool {
	return a.Term == b.Term && a.Type == b.Type && a.AppendTime == b.AppendTime && bytes.Equal(a.Payload, b.Payload)
}

func (d *forkDisk) watch(r *replica.Replica) {
	s := r.RaftStatus()
	known := d.checker.replicas[d.placed(s.Replica)]
	if s.Role == partitions.RoleLeader && d.status[s.Replica].Role != s.Role {
		d.broker.world.recordElection(known.partition, s.Replica, s.Term)
		d.checker.terms[known.partition] = append(d.checker.terms[known.partition], s.Term)
		if !known.stored { // a crash has undone its quarantine, and now its history may win
			known.diverged, known.complete = false, false
		}
	}
	known.term = max(known.term, s.Term)
	if d.checker.moved[known.partition] && s.Applied != d.status[s.Replica].Applied {
		status := r.Status()
		known.assignment, known.voters, known.incoming = status.Assignment, status.Voters, status.Incoming
		known.outgoing = status.Outgoing
	}
	known.rival, known.next = r.Rival(), r.Reads().Bounds().HighWatermark
	known.reached = known.reached || len(known.tip) > 0 && s.Leader != 0 && s.Applied > known.tip[0].Index
	d.status[s.Replica], known.applied = s, max(known.applied, s.Applied)
}

// reachedTerm reports whether a broker's replica of a partition has ever been in a term, or a later one.
func (c *forkChecker) reachedTerm(b *Broker, p id.Partition, term id.Term) bool {
	for _, r := range c.replicas { // any order: one is enough
		if r.broker == b && r.partition == p && r.term >= term {
			return true
		}
	}
	return false
}

// mayTruncate reports whether a broker may drop the record at an offset when it reopens its log, because
// the record may belong to a write that has failed.
func (c *forkChecker) mayTruncate(b *Broker, p id.Partition, offset id.Offset) bool {
	for _, r := range c.replicas { // any order: one is enough
		if r.broker == b && r.partition == p && offset < r.next {
			return false
		}
	}
	return b.drive.LogFailed(p)
}

// SaveQuarantine checks that the rollback can explain a quarantine.
func (d *forkDisk) SaveQuarantine(p id.Partition, r id.Replica, q partitions.StoredQuarantine) error {
	c := d.checker
	if q.Diverged && (!c.afterLoss() || c.phase.together && !c.moved[p]) || !q.Diverged && !c.lossy[d.broker] {
		c.world.violate(falseQuarantine(p, r, q))
	}
	delete(d.status, r) // it has left Raft, even if its last status looks caught up
	err, known := d.Logs.SaveQuarantine(p, r, q), c.replicas[d.placed(r)]
	if known.reached = true; q.Diverged {
		c.world.marks.count(MarkDiverged)
		known.diverged, known.stored = true, known.stored || err == nil
	}
	return err
}

// leader returns a partition's ready leader and its log, or nil.
func (c *forkChecker) leader(a catalog.Assignment) (newest replica.RaftStatus, log partitions.Log) {
	for _, r := range a.Replicas {
		if s, l := c.replica(r); s.Ready && s.Term > newest.Term {
			newest, log = s, l
		}
	}
	return newest, log
}

// replica returns the status and the log of a replica. The status is zero unless it takes part in Raft.
func (c *forkChecker) replica(r partitions.Placed) (replica.RaftStatus, partitions.Log) {
	for _, b := range c.phase.brokers {
		if b.identity == r.Node && b.Up() {
			return c.disks[b].status[r.Replica], c.disks[b].open[r.Replica]
		}
	}
	return replica.RaftStatus{}, nil
}

// stranded reports whether a partition follows a reassignment that the restored catalog has
// forgotten. Its members then differ from the catalog's, and brokers only report that. A
// deadlocked partition counts too, also after its recovery, which may lose records. One that has missed a
// move counts only until its recovery.
func (c *forkChecker) stranded(p id.Partition) bool {
	if !c.moved[p] || !c.afterLoss() {
		return false
	}
	a := c.world.operator.assignment(p)
	if c.recovered[p] || c.deadlocked(p) || c.missedMove(p) {
		return true
	}
	return slices.ContainsFunc(a.Replicas, func(r partitions.Placed) bool {
		known := c.replicas[r]
		return known != nil && !known.diverged && known.assignment > a.Version
	})
}

// behind describes a broker or a replica that has not caught up, or returns "".
func (c *forkChecker) behind() string {
	s := c.world.operator.catalog()
	for _, b := range c.phase.brokers {
		if !b.Up() || !bytes.Equal(b.node.Router().Catalog().Snapshot(), s.Snapshot()) {
			return b.name + " does not have the newest catalog"
		}
	}
	for _, p := range storedPartitions(s) {
		if c.stranded(p) {
			continue
		}
		if why := c.partitionBehind(s, p); why != "" {
			return why
		}
	}
	// A broker that lost its disk before it had registered can never report a removal.
	removable := func(d catalog.Doomed) bool { return s.Nodes[d.Node] != nil }
	if slices.ContainsFunc(s.Doomed, removable) {
		return fmt.Sprintf("the replicas %v are not removed", s.Doomed)
	}
	return ""
}

// partitionBehind is behind for one partition.
func (c *forkChecker) partitionBehind(s *catalog.State, p id.Partition) string {
	a, _ := s.Assignment(p)
	leader, log := c.leader(a)
	if log == nil || a.Moving() {
		return fmt.Sprintf("%v has no leader, or is still moving to %v", p, a.Replicas)
	}
	for _, r := range a.Replicas {
		if has, _ := c.replica(r); has.Applied != leader.Applied || has.Leader != leader.Replica {
			return fmt.Sprintf("replica %d of %v is at %+v, but its leader at %+v", r.Replica, p, has, leader)
		}
	}
	return ""
}

// storedPartitions lists the partitions of live topics, and of deleted ones that are kept.
func storedPartitions(s *catalog.State) []id.Partition {
	all := s.Partitions()
	for d := range s.Deleted.Values() {
		for n := range d.Topic.Partitions {
			all = append(all, id.Partition{Topic: d.Topic.ID, Number: int32(n)})
		}
	}
	return all
}

// check compares all replicas with their leaders, once none is behind.
func (c *forkChecker) check() {
	s := c.world.operator.catalog()
	for _, placed := range c.sortedReplicas() {
		r, known := placed.Replica, c.replicas[placed]
		a, exists := s.Assignment(known.partition)
		if !exists || c.stranded(known.partition) {
			continue
		}
		leader, history := c.leader(a)
		if _, log := c.replica(placed); slices.Contains(a.Replicas, placed) && r != leader.Replica {
			c.world.violate(known.compare(r, log, history, leader.Applied))
		}
		if known.reached || slices.Contains(a.Replicas, placed) { // otherwise it was moved away unseen
			c.world.violate(known.checkQuarantine(r, history, leader.Applied))
		}
	}
}

// compare checks the entries up to last that both a replica and its leader still have.
func (f *forkReplica) compare(r id.Replica, log, history partitions.Log, last id.Index) *oracle.Violation {
	for i := last; ; i-- {
		has, found := entryAt(log, i)
		want, kept := entryAt(history, i)
		if !found || !kept {
			return nil
		}
		if !equalEntries(has, want) {
			return oracle.NewViolation("replicas-differ",
				"replica %d of %v and its leader have applied different entries at index %d, of terms %d and %d",
				r, f.partition, i, has.Term, want.Term)
		}
	}
}

// checkQuarantine compares what a replica had committed with the history, which ends at last.
func (f *forkReplica) checkQuarantine(r id.Replica, history partitions.Log, last id.Index) *oracle.Violation {
	conflicts, matches := false, len(f.tip) > 0 // neither, if the entries were deleted
	for _, e := range f.tip {
		want, kept := entryAt(history, e.Index)
		conflicts = conflicts || e.Index > last || kept && !equalEntries(e, want)
		matches = matches && kept && !conflicts
	}
	switch {
	case matches && f.complete:
		return oracle.NewViolation("false-quarantine",
			"replica %d of %v was quarantined as diverged, but its leader has all its committed entries, up to %d",
			r, f.partition, f.tip[0].Index)
	case conflicts && !f.diverged:
		return oracle.NewViolation("divergence-missed",
			"replica %d of %v had committed another entry %d than its leader, but was never quarantined as diverged",
			r, f.partition, f.tip[0].Index)
	case f.stored && !f.setAside(r):
		return oracle.NewViolation("diverged-log-lost",
			"replica %d of %v has diverged, but %s does not keep and report its log", r, f.partition, f.broker.name)
	}
	return nil
}

func (f *forkReplica) setAside(r id.Replica) bool {
	name := strings.TrimPrefix(disk.ReplicaDirectory(f.partition, r), "replicas/")
	paths, _ := f.broker.drive.Logs().Diverged()
	return slices.ContainsFunc(paths, func(path string) bool { return strings.HasSuffix(path, name) }) &&
		strings.Contains(fmt.Sprint(f.broker.node.Problems()), "diverged")
}
