package replica_test

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strconv"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// schedule is the replicas, disks and network of one short schedule. It checks safety after every call
// to a replica. Unlike group, it knows each log's trimmed entries too, and lets replicas fail.
type schedule struct {
	random    *rand.Rand
	events    map[string]int
	trace     func(format string, args ...any) // may be nil
	plain     bool                             // the replicas have no state machine
	integrity bool                             // the cluster is at feature level 20
	limits    replica.Limits

	replicas []*scheduled // by ID, from 1
	network  []packet
	now      id.Timestamp
	want     replica.Assignment
	reached  id.Offset  // the last version of want that a leader has reached
	isolated *scheduled // its messages are lost
	last     *scheduled // the last leader that wrote
	lost     *scheduled
	// rolledBack is set once replicas were restored. From then on, only acknowledgements add to committed.
	rolledBack bool
	rivalry    rivalry

	requests, answered partitions.Request // the last that was sent, and the last acknowledged write
	leaders            map[id.Term]id.Replica
	committed          chain                            // the longest that any replica has applied
	ends               map[id.Index]id.Offset           // the high watermark after each entry
	end                id.Offset                        // of the acknowledged records
	floors             map[partitions.Request]id.Offset // end when each request was sent
}

// chain has, for each index, a hash of the log through that entry, above 32 bits with the entry's term.
// Elements are never overwritten.
type chain []uint64

func (c chain) with(e partitions.Entry) chain {
	sum := c[e.Index-1]
	for _, v := range [...]uint64{uint64(e.Term), uint64(e.AppendTime), uint64(crc32.ChecksumIEEE(e.Payload))} {
		sum = (sum ^ sum>>29 ^ v) * 0x9e3779b97f4a7c15
	}
	return append(slices.Clip(c[:e.Index]), sum>>32<<32|uint64(e.Term))
}

func (c chain) startsWith(d chain) bool {
	return len(d) == 0 || len(d) <= len(c) && c[len(d)-1] == d[len(d)-1]
}

type scheduled struct {
	member
	id            id.Replica
	status        replica.RaftStatus // zero while it is down
	chain, stored chain              // with and without its unsaved writes
	sender        chain              // of the last message's sender
	gone          bool               // it never starts again
	restored      bool               // from an older copy
}

type packet struct {
	sent
	chain   chain    // the sender's
	applied id.Index // likewise
}

func (s *schedule) oneIn(n int) bool   { return s.random.IntN(n) == 0 }
func (s *schedule) nextID() id.Replica { return id.Replica(len(s.replicas) + 1) }

func (s *schedule) assigned(r *scheduled) bool {
	return slices.Contains(s.want.Replicas, partitions.Placed{Replica: r.id, Node: nodeOf(r.id)})
}

// pick returns a random replica that is not gone.
func (s *schedule) pick() *scheduled {
	for _, i := range s.random.Perm(len(s.replicas)) {
		if !s.replicas[i].gone {
			return s.replicas[i]
		}
	}
	panic(scheduleFailure("no replica is left"))
}

func (s *schedule) leader() (newest *scheduled) {
	for _, r := range s.replicas {
		if r.status.Ready && (newest == nil || r.status.Term > newest.status.Term) {
			newest = r
		}
	}
	return newest
}

func (s *schedule) note(event string, r *scheduled) {
	s.events[event]++
	if s.trace != nil {
		s.trace("%d: %s (term %d, applied %d of %d)", r.id, event, r.status.Term, r.status.Applied, len(r.chain)-1)
	}
}

func (s *schedule) describe() string {
	all := fmt.Sprintf("\nassigned: %v", s.want.Replicas)
	for _, r := range s.replicas {
		all += fmt.Sprintf("\n%d: gone %v, last %d", r.id, r.gone, len(r.chain)-1)
		if r.replica != nil {
			is := r.replica.Status()
			all += fmt.Sprintf(" of term %d, first %d, applied %d, %v in term %d, voters %v, outgoing %v",
				is.LastTerm, is.First, is.Applied, is.Role, is.Term, is.Voters, is.Outgoing)
		}
	}
	return all
}

func (s *schedule) add(log *memoryLog) *scheduled {
	r := &scheduled{member: member{log: log}, id: log.replica, stored: make(chain, log.last()+1)}
	s.replicas = append(s.replicas, r)
	s.restart(r)
	return r
}

// stop loses all unsaved work.
func (r *scheduled) stop() {
	r.member, r.status, r.chain = member{log: r.log}, replica.RaftStatus{}, r.stored
}

func (s *schedule) restart(r *scheduled) {
	if r.gone {
		return
	}
	r.stop()
	if s.oneIn(3) { // the commit index is stored without an fsync
		r.log.state.Commit = 0
	}
	o := replica.Options{
		Partition: id.Partition{Topic: 16}, Replica: r.id, Node: nodeOf(r.id), Log: r.log, Limits: s.limits,
		Settings: partitions.Settings{MaxBatchBytes: 1 << 20}, Integrity: func() bool { return s.integrity },
		ExtendCheckpoints: func() bool { return true }, Readmitted: r.restored && s.rivalry.readmitted,
	}
	if !s.plain {
		o.Fold = func() partitions.StateMachine { return new(summing) }
	}
	var err error
	if r.replica, err = replica.New(o, moment(s.now)); err != nil {
		s.quarantine(r, err)
		return
	}
	r.replica.RequireVerification()
	r.replica.Assign(s.want)
	s.collect(r)
	s.note("started", r)
}

// quarantine stops a replica that has failed, and repairs its log. A sound replica must never fail.
func (s *schedule) quarantine(r *scheduled, err error) {
	if s.explainedByRollback(r, err) {
		s.note("quarantined", r)
		if s.lost != nil { // both had reason to fail, and only the operator can restore a quorum
			s.note("quorum quarantined", r)
			panic(scheduleFailure(""))
		}
		s.lost, r.gone = r, true
		r.stop()
		return
	}
	_, lasting := replica.QuarantineToStore(err)
	if lasting || r.log.bad == 0 || !errors.Is(err, partitions.ErrDamaged) {
		s.fail("sound replica %d has failed: %v", r.id, err)
	}
	s.note("repaired", r)
	r.log.bad = 0
	r.stop()
}

func (s *schedule) assign(voters []partitions.Placed) {
	s.want = replica.Assignment{Version: s.want.Version + 1, Replicas: voters, Moving: s.want.Replicas != nil}
	for _, r := range s.replicas {
		if r.replica != nil {
			r.replica.Assign(s.want)
			s.collect(r)
		}
	}
}

// produce writes a record, and may ask for the end offset.
func (s *schedule) produce(r *scheduled) {
	s.requests++
	s.floors[s.requests] = s.end
	b := batch.NewBuilder(batch.None)
	b.Append(s.now, nil, strconv.AppendUint(nil, uint64(s.requests), 10), nil)
	data, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		panic(err)
	}
	r.replica.Produce(partitions.Produce{
		Request: s.requests, Batch: data, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation,
	}, moment(s.now))
	if s.oneIn(2) {
		s.requests++
		s.floors[s.requests] = s.end
		r.replica.Reads().ListOffsets(partitions.ListOffsets{Request: s.requests, At: partitions.OffsetLatest})
	}
	s.collect(r)
}

// step delivers a message, finishes work on a disk, or else ticks. With faults, messages are also
// reordered and repeated, and time may pass while work is pending.
func (s *schedule) step(faults bool) {
	busy := make([]*scheduled, 0, 8)
	for _, r := range s.replicas {
		if len(r.unsaved) > 0 || r.saving != nil || r.trim != nil {
			busy = append(busy, r)
		}
	}
	pending := len(busy) + len(s.network)
	switch i := s.random.IntN(max(1, pending)); {
	case pending == 0 || faults && s.oneIn(40):
		s.tick()
	case i < len(busy):
		s.persist(busy[i])
	case faults:
		s.deliver(i-len(busy), s.oneIn(30))
	default:
		s.deliver(0, false)
	}
}

func (s *schedule) tick() {
	s.now += partitions.TickMillis
	for _, r := range s.replicas {
		if r.replica == nil {
			continue
		}
		if version, due := r.replica.VerificationDue(); due && s.oneIn(4) {
			if r.log.bad != 0 {
				s.quarantine(r, partitions.ErrDamaged)
				continue
			}
			s.note("verified", r)
			r.replica.Verified(version)
		}
		r.replica.Tick(moment(s.now).Elapsed)
		s.collect(r)
	}
}

func (s *schedule) deliver(i int, again bool) {
	p := s.network[i]
	if !again {
		s.network = slices.Delete(s.network, i, i+1)
	}
	r := s.replicas[p.to-1]
	if r.replica == nil {
		return
	}
	m, err := replica.ParseMessage(p.bytes)
	if err != nil {
		panic(err)
	}
	if s.trace != nil {
		s.trace("%v", m)
	}
	r.sender = p.chain
	led := r.status.Role == partitions.RoleLeader
	r.replica.Step(nodeOf(p.from), m)
	s.collect(r)
	if !led && r.status.Role == partitions.RoleLeader && r.visiblyLacks(p.chain[:p.applied+1]) {
		s.rivalry.overruled = true
	}
}

func (s *schedule) persist(r *scheduled) {
	switch {
	case len(r.unsaved) > 0:
		writes := r.unsaved
		r.unsaved, r.stored = nil, r.chain
		_ = r.log.Append(writes)
		_ = r.log.Sync()
		r.replica.Persisted(writes[len(writes)-1].Sequence)
	case r.saving != nil:
		if r.saving.Index >= r.log.first()-1 {
			_ = r.log.SaveCheckpoint(r.saving)
		}
		r.replica.CheckpointSaved(r.saving.Index)
		r.saving = nil
	default:
		base, err := r.trim.Run(r.log)
		if err != nil {
			s.quarantine(r, err)
			return
		}
		r.trim = nil
		r.replica.Trimmed(base)
	}
	s.collect(r)
}

// collect carries out a replica's Outbox, and checks the replica.
func (s *schedule) collect(r *scheduled) {
	o := r.replica.Outbox()
	if o.Failed != nil {
		s.quarantine(r, o.Failed)
		return
	}
	for _, w := range o.Writes {
		if w.Snapshot != nil {
			r.chain = r.sender[:w.Snapshot.Index+1]
			if w.Snapshot.Index > 1 {
				s.note("snapshot", r)
			}
		}
		for _, e := range w.Entries {
			r.chain = r.chain.with(e)
		}
	}
	r.unsaved = append(r.unsaved, o.Writes...)
	r.saving, r.trim = cmp.Or(o.Checkpoint, r.saving), cmp.Or(o.Trim, r.trim)
	for _, m := range o.Messages {
		if m.To >= s.nextID() { // a founder that has not started yet
			continue
		}
		if to := s.replicas[m.To-1]; r != s.isolated && to != s.isolated && !to.gone {
			bytes := m.AppendTo(make([]byte, 0, m.Size()))
			s.network = append(s.network, packet{sent{r.id, m.To, bytes}, r.chain, r.status.Applied})
		}
	}
	before := r.status
	r.status = r.replica.RaftStatus()
	if r.status.Applied != before.Applied || r.status.Role != before.Role {
		s.checkState(r)
	}
	s.checkResponses(r, &o)
	if version, ok := r.replica.Reached(); ok && version > s.reached {
		s.reached = version
		if len(s.want.Replicas) == 1 && r.log.bad >= r.log.first() {
			s.fail("the intact copies are deleted, and replica %d is damaged", r.id)
		}
		for _, other := range s.replicas {
			if !other.gone && !s.assigned(other) {
				s.note("moved", other)
				other.gone = true
				other.stop()
			}
		}
	}
}

func (s *schedule) checkState(r *scheduled) {
	r.replica.Check()
	if s.rolledBack {
		return
	}
	if term := r.status.Term; r.status.Role == partitions.RoleLeader && s.leaders[term] != r.id {
		if s.leaders[term] != 0 {
			s.fail("replicas %d and %d both lead term %d", s.leaders[term], r.id, term)
		}
		s.leaders[term] = r.id
		s.note("elected", r)
	}
	s.commit(r)
	end := r.replica.Reads().Bounds().HighWatermark
	if known, ok := s.ends[r.status.Applied]; ok && known != end {
		s.fail("after entry %d, replica %d ends at offset %d and another at %d", r.status.Applied, r.id, end, known)
	}
	s.ends[r.status.Applied] = end
}

// commit adds a replica's applied entries to the committed ones, with which they must agree.
func (s *schedule) commit(r *scheduled) {
	if applied := r.chain[:r.status.Applied+1]; applied.startsWith(s.committed) {
		s.committed = applied
	} else if !s.committed.startsWith(applied) {
		s.fail("replica %d has applied other entries than were committed", r.id)
	}
}

// checkResponses checks that no response ignores a write that was acknowledged before its request.
func (s *schedule) checkResponses(r *scheduled, o *replica.Outbox) {
	for _, a := range o.Produced {
		if a.Err != nil {
			continue
		}
		if s.rolledBack {
			s.checkMajority(r)
		}
		if a.Base < s.floors[a.Request] || a.Base >= r.replica.Reads().Bounds().HighWatermark {
			s.fail("replica %d acknowledges offset %d, which is taken or not committed", r.id, a.Base)
		}
		s.answered, s.end = max(s.answered, a.Request), max(s.end, a.Base+1)
		s.note("acknowledged", r)
	}
	for _, a := range o.Offsets {
		if a.Err == nil && a.Offset < s.floors[a.Request] {
			s.endIfDisplaced(r)
			s.fail("replica %d reports the stale end offset %d", r.id, a.Offset)
		}
	}
}
