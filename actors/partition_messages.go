package actors

import (
	"cmp"
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Reports of the storage child to its partition. They carry the number of the life that they belong to.
type (
	opened struct {
		unlogged
		instance uint64
		life     *life // nil if err is set
		err      error
	}
	persisted struct {
		unlogged
		instance uint64
		through  uint64
		entries  bool // it wrote entries, not only a vote or a commit index
	}
	saved struct {
		unlogged
		instance uint64
		index    id.Index
	}
	trimmed struct {
		unlogged
		instance uint64
		base     *partitions.Checkpoint // the former one if err is set
		err      error
	}
	rested struct {
		unlogged
		instance uint64
	}
	// postponed: the disk had no room for an order, which has to be given again.
	postponed struct {
		unlogged
		instance uint64
		order    any
	}
	failed struct {
		unlogged
		instance uint64
		err      error
	}
	closed struct {
		unlogged
		instance uint64
	}
	removed struct {
		unlogged
		err error
	}
)

// work handles a message for the living replica. Messages for an earlier life are dropped.
func (p *partition) work(message any) {
	switch m := message.(type) {
	case wake:
		p.deliverOwedTicks()
		p.takeRequests()
	case tick:
		p.handleTick()
	case unreachable:
		if p.running() {
			p.life.replica.Unreachable(m.replica)
			if m.problem != "" {
				p.complain(m.problem)
			}
		}
	case persisted:
		if m.instance == p.instance && p.running() {
			p.life.replica.Persisted(m.through)
			if m.entries {
				p.written()
			}
		}
	case saved:
		if m.instance == p.instance && p.running() {
			p.saving--
			p.life.replica.CheckpointSaved(m.index)
		}
	case trimmed:
		if m.instance == p.instance && p.running() {
			if m.err != nil {
				p.complain("serving, but cannot remove its oldest records from disk: " + m.err.Error())
			}
			p.life.replica.Trimmed(m.base)
		}
	case rested:
		if m.instance == p.instance && p.running() {
			p.life.replica.Rest()
		}
	case postponed:
		if m.instance == p.instance && p.running() {
			p.later(p.limits.SpaceEvery, p.storage, m.order)
		}
	case failed:
		if m.instance == p.instance {
			p.fail(m.err)
		}
	case scrub:
		p.scrub(m)
	case buildIndex:
		p.buildIndex()
	case jobEnded:
		p.jobEnded(m)
	case resume:
		if m.instance == p.instance && p.logOpen() {
			m.do()
		}
	default:
		for _, f := range p.features() {
			f.handle(message)
		}
	}
}

// tick says that TickMillis have passed.
type tick struct{ unlogged }

// running tells whether the replica may be called.
func (p *partition) running() bool { return p.phase == phaseSettling || p.phase == phaseServing }

func (p *partition) tick() {
	if !p.running() {
		return
	}
	p.life.replica.Tick(p.seams.Clock.Now().Elapsed)
	p.watchFollowers()
	for _, f := range p.features() {
		f.tick()
	}
	if p.aside != nil && !p.handOver() {
		p.fail(p.aside)
		return
	}
	if p.phase != phaseSettling {
		return
	}
	if p.ticks++; p.ticks == p.limits.OpeningTicks {
		p.settle()
		p.refuseEach(p.held, partitions.ErrNotReady)
		p.held = nil
	}
}

// note handles damage that a read has met. If there are other replicas, the partition hands over what it leads and is then repaired. A single replica
// goes on, because its other ranges are whole.
func (p *partition) note(err error) {
	if p.phase != phaseServing || !errors.Is(err, partitions.ErrDamaged) {
		return
	}
	p.stepAside(err)
	p.complain("serving, but a read found damaged data: " + err.Error())
}

// answerDamage handles damage that a client's read has met, and returns the client's error. Damage that other replicas can repair is soon over.
func (p *partition) answerDamage(err error) error {
	if errors.Is(err, partitions.ErrPoisoned) { // a background fsync has failed, and no write has noticed yet
		if p.aside == nil && p.running() {
			p.aside = err
			p.ticking.Store(true)
		}
		return fmt.Errorf("%w: the partition is restarting after a disk error: %v", partitions.ErrNotReady, err)
	}
	p.note(err)
	if p.aside == nil || !errors.Is(err, partitions.ErrDamaged) {
		return err
	}
	return fmt.Errorf("%w: the log is damaged and is being repaired from other replicas: %v",
		partitions.ErrNotReady, err)
}

// stepAside repairs a damaged replica from the others as soon as it no longer leads.
func (p *partition) stepAside(err error) {
	if p.aside == nil && p.running() && p.seams.Peers != nil && len(p.others()) > 0 {
		p.aside = err
		p.ticking.Store(true)
	}
}

// finishTurn is called after every message. It carries out what the replica wants, and what follows from its new state.
func (p *partition) finishTurn() {
	if !p.running() {
		return
	}
	p.carryOutReplica()
	p.noteStanding()
	for _, f := range p.features() {
		f.step()
	}
	p.yieldLeadership()
	p.windDown()
	p.count()
	if !p.running() {
		return
	}
	needsTicks := false
	for _, f := range p.features() {
		needsTicks = f.endTurn() || needsTicks
	}
	if idle := p.life.replica.Idle() && !needsTicks; p.ticking.Load() == idle {
		p.ticking.Store(!idle)
	}
	p.allowDeferral()
	p.publishLimitUsage()
	p.publishProducers()
	p.cached.Store(int64(p.life.replica.CachedBytes()))
	if p.check {
		p.life.replica.Check()
	}
	if p.watch != nil {
		p.watch(p.life.replica)
	}
}

// carryOutReplica carries out the replica's Outbox.
func (p *partition) carryOutReplica() {
	p.queues.serve()
	out := p.life.replica.Outbox()
	p.publishBounds()
	p.postMessages(out.Messages)
	if len(out.Writes) > 0 {
		p.send(p.storage, writeOrder{instance: p.instance, writes: out.Writes})
	}
	if out.Checkpoint != nil {
		p.saving++
		p.send(p.storage, saveOrder{instance: p.instance, checkpoint: out.Checkpoint})
	}
	if out.Trim != nil && out.Trim.Compacted() {
		p.compaction.prepareTrim(out.Trim)
	} else if out.Trim != nil {
		p.storeTrim(out.Trim)
	}
	if p.observe != nil {
		p.observe(p.life.replica.StateMachine())
	}
	for _, a := range out.Produced {
		switch q := p.finish(a.Request).(type) {
		case *produceRequest:
			q.answer(p.route.produced(a))
		case *proposalRequest:
			p.coordination.coordinator.Concluded(q.proposal, a, p.moment())
		}
	}
	for _, a := range out.Fetched {
		p.answerFetch(a)
	}
	for _, kind := range collectingKinds {
		kind.collect(p, out)
	}
	p.transactions.enlistBatches(out.Enlists)
	for _, r := range out.Reads {
		p.read(r)
	}
	p.queues.carryOut(&out)
	for _, s := range out.Searches {
		p.search(s)
	}
	if out.Survey != nil {
		p.survey(out.Survey)
	}
	p.compaction.carryOut(&out)
	if out.Pull != nil {
		p.transfer.startPull(*out.Pull)
	}
	if out.Failed != nil {
		p.fail(out.Failed)
	}
}

// count tells the meter what the replica has done since the last call.
func (p *partition) count() {
	if !p.running() {
		return
	}
	if now := p.life.replica.Counts(); now != p.counted {
		added := now.Since(p.counted)
		p.counted = now
		p.meter.Counted(added)
		if p.partition.Topic != catalog.TopicID { // brokers write to the catalog by themselves
			p.catchUp.written(added.Bytes)
		}
	}
}

// finish takes a request out of waiting. It returns nil if the request has been completed.
func (p *partition) finish(n partitions.Request) request {
	q := p.waiting[n]
	delete(p.waiting, n)
	return q
}

func (p *partition) answerFetch(a partitions.FetchAnswer) {
	if q, ok := p.finish(a.Request).(*fetchRequest); ok {
		q.answer(p.route.fetched(a))
	}
}

// bounded replaces the answer of a read whose range was deleted meanwhile by an error with the log's present start.
func (p *partition) bounded(a partitions.FetchAnswer) partitions.FetchAnswer {
	q, ok := p.waiting[a.Request].(*fetchRequest)
	if ok && p.running() && errors.Is(a.Err, partitions.ErrOffsetOutOfRange) {
		b := p.life.replica.Bounds()
		return b.FetchAnswer(a.Request, b.OutOfRange(q.Offset))
	}
	return a
}

// status describes the partition in any phase.
func (p *partition) status() partitions.Status {
	s := partitions.Status{Partition: p.partition, Replica: p.replica, Node: p.shared.node, Problem: p.readProblem()}
	switch {
	case p.running():
		p.publishBounds()
		s = p.life.replica.Describe()
		s.Parked += p.route.watches.waiting()
		s.Problem = cmp.Or(p.readProblem(), p.keepsAll(p.address))
		for _, f := range p.features() {
			f.describe(&s)
		}
	case p.phase == phaseQuarantined:
		s = p.life.quarantine.Status(s)
	case p.phase == phaseStopped || p.leaving():
		s.Role = partitions.RoleStopped
	default:
		s.Role = partitions.RoleOpening
	}
	return s
}

// answerParked answers every parked fetch and queue request without records, because the broker stops.
func (p *partition) answerParked() {
	for _, n := range p.numbers() {
		switch q := p.waiting[n].(type) {
		case *fetchRequest:
			if !q.reading {
				p.answerEmpty(q)
			}
		case *queueRequest:
			p.queues.endWait(q)
		}
	}
}

// yieldLeadership hands over the leadership before the broker stops. The partition goes on serving, and hands over again if it is elected once more.
func (p *partition) yieldLeadership() {
	if p.exit != exitYielding && p.exit != exitYielded || p.running() && p.handOver() {
		return
	}
	if p.exit == exitYielding {
		p.exit = exitYielded
		p.send(p.catalog, yielded{address: p.address})
	}
}

// windDown ends a stopping partition step by step. It answers the requests under way, hands over the leadership if another replica can take it, and
// saves a last checkpoint, which spares the next start the replay. Then the log closes.
func (p *partition) windDown() {
	if !p.leaving() || !p.running() || len(p.waiting) > 0 || p.queues.letters.producing > 0 || p.handOver() {
		return
	}
	if p.exit == exitLeaving {
		p.exit = exitSaving
		p.life.replica.SaveCheckpoint()
		p.carryOutReplica()
	}
	if p.saving == 0 {
		p.fail(nil)
	}
}
