package actors

import (
	"cmp"
	"errors"
	"fmt"

	"troupe/actors/internal/env"
	"troupe/actors/internal/scrub"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

// work handles a message for the current instance. Messages for earlier ones are dropped.
func (p *partition) work(message any) {
	switch m := message.(type) {
	case wake:
		p.deliverOwedTicks()
		p.sleeper.beginTurn()
		p.takeRequests()
	case tick:
		p.handleTick()
	case unreachable:
		if p.running() {
			p.current.replica.Unreachable(m.replica)
			if m.problem != "" {
				p.reportProblem(m.problem)
			}
		}
	case rolledBack:
		if p.running() {
			p.fail(m.err)
		}
	case deletionChanged:
		p.deletionChanged()
	case scrub.Request:
		m.Serve(brokerHost{p.shared}, partitionHost{p}, p.scrubbed)
	case scrub.Measure:
		p.measureLog()
	case buildIndex:
		p.buildIndex()
	case jobEnded:
		p.resized.Store(true)
		p.jobEnded(m)
	case resume:
		if m.instance == p.instance && p.logOpen() {
			m.do()
		}
	default:
		switch message.(type) {
		case persisted, saved, trimmed:
			p.resized.Store(true)
		}
		p.storageReported(message)
		for _, f := range p.features() {
			f.Handle(message)
		}
	}
}

// tick signals that TickMillis have passed.
type tick struct{ unlogged }

// running reports whether the replica may be called.
func (p *partition) running() bool { return p.phase == phaseSettling || p.phase == phaseServing }

func (p *partition) tick() {
	if !p.running() {
		return
	}
	p.current.replica.Tick(p.seams.Clock.Now().Elapsed)
	p.watchFollowers()
	for _, f := range p.features() {
		f.Tick()
	}
	if p.pendingFailure != nil && !p.handOver() {
		p.fail(p.pendingFailure)
		return
	}
	if p.phase != phaseSettling {
		return
	}
	p.ticks++
	if p.ticks == p.limits.OpeningTicks {
		p.settle()
		p.rejectEach(p.held, partitions.ErrNotReady)
		p.held = nil
	}
}

// noteDamage handles err if it reports damage that a read has found. If there are other replicas,
// the partition transfers its leadership and is then repaired. A sole replica keeps serving,
// because the rest of its log is intact. If the read failed because a background fsync or writeback
// had, the partition restarts.
func (p *partition) noteDamage(err error) {
	if errors.Is(err, partitions.ErrPoisoned) && p.pendingFailure == nil && p.running() {
		p.pendingFailure = err
		p.ticking.Store(true)
	}
	if p.phase != phaseServing || !errors.Is(err, partitions.ErrDamaged) {
		return
	}
	p.stepAside(err)
	p.reportProblem("serving, but a read found damaged data: " + err.Error())
}

// clientReadError handles the error of a client's read, and returns the error for the client. That
// is retriable if a restart or other replicas can fix the cause.
func (p *partition) clientReadError(err error) error {
	if p.noteDamage(err); errors.Is(err, partitions.ErrPoisoned) {
		return fmt.Errorf("%w: the partition is restarting after a disk error: %v", partitions.ErrNotReady, err)
	}
	if p.pendingFailure == nil || !errors.Is(err, partitions.ErrDamaged) {
		return err
	}
	return fmt.Errorf("%w: the log is damaged and is being repaired from other replicas: %v",
		partitions.ErrNotReady, err)
}

// stepAside schedules the repair of a damaged replica from its peers, for as soon as it no longer
// leads.
func (p *partition) stepAside(err error) {
	if p.pendingFailure == nil && p.running() && p.seams.Peers != nil && len(p.others()) > 0 {
		p.pendingFailure = err
		p.ticking.Store(true)
	}
}

// finishTurn runs after every message. It carries out the replica's outbox, steps the features, and
// publishes the replica's new state.
func (p *partition) finishTurn() {
	if !p.running() {
		return
	}
	p.carryOutReplica()
	p.publishRaftStatus()
	for _, f := range p.features() {
		f.Step()
	}
	p.yieldLeadership()
	p.windDown()
	p.count()
	if !p.running() {
		return
	}
	needsTicks := false
	for _, f := range p.features() {
		needsTicks = f.EndTurn() || needsTicks
	}
	p.scheduleTicks(needsTicks)
	p.publishLimitUsage()
	p.publishProducers()
	p.times.publish(p.current.replica.TimeRange())
	p.cached.Store(int64(p.current.replica.CachedBytes()))
	p.tierBacklog.Store(p.current.replica.Tiering().Status().Backlog)
	if p.check {
		p.current.replica.Check()
	}
	if p.watch != nil {
		p.watch(p.current.replica)
	}
}

// carryOutReplica carries out the replica's Outbox.
func (p *partition) carryOutReplica() {
	p.queues.Serve()
	r := p.current.replica
	out := r.Outbox()
	p.publishBounds()
	p.postMessages(out.Messages)
	for _, n := range out.Notices {
		p.sleeper.post(n)
	}
	if len(out.Writes) > 0 {
		p.countAppended(out.Writes)
		p.keys.Appended(out.Writes)
		p.storage.submitWrites(p.instance, out.Writes)
	}
	if len(out.Summaries) > 0 {
		p.saveSummaries(out.Summaries)
	}
	if out.Checkpoint != nil {
		p.saving++
		p.storage.submit(saveRequest{instance: p.instance, checkpoint: out.Checkpoint})
	}
	if out.Trim != nil && out.Trim.Compacted() {
		p.compaction.PrepareTrim(out.Trim)
	} else if out.Trim != nil {
		p.prepareTrim(out.Trim)
	}
	if p.observe != nil {
		p.observe(p.current.replica.StateMachine())
	}
	for _, a := range out.Produced {
		switch q := p.finish(a.Request).(type) {
		case *produceRequest:
			q.respond(p.route.produced(a))
		case *keyRequest:
			q.respond(q.req.Appended(p.route.produced(a)))
		case *proposalRequest:
			p.coordination.coordinator.Concluded(q.proposal, a, p.moment())
		}
	}
	for _, a := range out.Fetched {
		p.completeFetch(a)
	}
	for _, kind := range collectingKinds {
		kind.collect(p, out)
	}
	p.transactions.enlistBatches(out.Enlists)
	for _, r := range out.Reads {
		p.read(r)
	}
	for _, r := range out.PointReads {
		p.backlogs.sender.ReadPoint(r)
	}
	p.queues.CarryOut(&out)
	for _, s := range out.Searches {
		p.search(s)
	}
	if out.Survey != nil {
		p.survey(out.Survey)
	}
	p.compaction.CarryOut(&out)
	if out.Pull != nil {
		p.transfer.startPull(*out.Pull)
	}
	r.Recycle(&out)
	if out.Failed != nil {
		p.fail(out.Failed)
	}
}

// count reports to the meter what the replica has done since the last call.
func (p *partition) count() {
	if !p.running() {
		return
	}
	if now := p.current.replica.Counts(); now != p.counted {
		added := now.Since(p.counted)
		p.counted = now
		p.meter.Counted(added)
		if p.partition.Topic != catalog.TopicID { // catalog writes come from brokers, not producers
			p.catchUp.Written(added.Bytes)
		}
	}
}

// finish takes a request out of waiting. It returns nil if the request has been completed.
func (p *partition) finish(n partitions.Request) request {
	q := p.waiting[n]
	delete(p.waiting, n)
	return q
}

func (p *partition) completeFetch(a partitions.FetchAnswer) {
	if q, ok := p.finish(a.Request).(*fetchRequest); ok {
		q.respond(p.route.fetched(a))
	}
}

// withCurrentBounds replaces the response of a read whose range was deleted meanwhile with an error
// that has the log's current bounds.
func (p *partition) withCurrentBounds(a partitions.FetchAnswer) partitions.FetchAnswer {
	q, ok := p.waiting[a.Request].(*fetchRequest)
	if ok && p.running() && errors.Is(a.Err, partitions.ErrOffsetOutOfRange) {
		b := p.current.replica.Reads().Bounds()
		return b.FetchAnswer(a.Request, b.OutOfRange(q.Offset))
	}
	return a
}

// serveDescribe responds with the partition's status in any phase.
func (p *partition) serveDescribe(q *describeRequest) {
	var complete func(partitions.Log)
	s := partitions.Status{Partition: p.partition, Replica: p.replica, Node: p.shared.node, Problem: p.readProblem()}
	switch {
	case p.running():
		p.publishBounds()
		s, complete = p.current.replica.BeginDescribe()
		s.Parked += p.route.watches.waiting()
		s.Problem = cmp.Or(p.readProblem(), p.retentionPaused(p.address))
		for _, f := range p.features() {
			f.Describe(&s)
		}
	case p.phase == phaseQuarantined:
		s = p.current.quarantine.Status(s)
	case p.phase == phaseStopped || p.leaving():
		s.Role = partitions.RoleStopped
	default:
		s.Role = partitions.RoleOpening
	}
	s.Forgotten = s.Forgotten || q.inspect && p.phase == phaseQuarantined && p.repair.stalled()
	if complete == nil {
		q.respond(s)
		return
	}
	p.runJob(env.WorkRead, "find the offsets of followers", func(j env.Job) error {
		complete(j.Log)
		return nil
	}, func(error) { q.respond(s) })
}

// completeParked completes every parked fetch and queue request without records, because the broker
// is stopping.
func (p *partition) completeParked() {
	for _, n := range p.numbers() {
		switch q := p.waiting[n].(type) {
		case *fetchRequest:
			if !q.reading {
				p.completeEmpty(q)
			}
		case *queueRequest:
			p.endQueueWait(q)
		}
	}
}

// yieldLeadership transfers leadership before the broker stops. The partition keeps serving, and
// transfers it again if it is re-elected.
func (p *partition) yieldLeadership() {
	if p.exit != exitYielding && p.exit != exitYielded || p.running() && p.handOver() {
		return
	}
	if p.exit == exitYielding {
		p.exit = exitYielded
		p.send(p.catalog, yielded{address: p.address})
	}
}

// windDown advances the shutdown of a leaving partition. It waits for requests in flight, transfers
// leadership if another replica can take it, and saves a last checkpoint, so that the next start
// needs no replay. Then the log closes.
func (p *partition) windDown() {
	if !p.leaving() || !p.running() || len(p.waiting) > 0 || p.queues.Producing() || p.handOver() {
		return
	}
	if p.exit == exitLeaving {
		p.exit = exitSaving
		if p.savesLastCheckpoint() {
			p.current.replica.SaveCheckpoint()
			p.carryOutReplica()
		}
	}
	if p.saving == 0 {
		p.fail(nil)
	}
}

// A broker with manyReplicas saves no last checkpoint of a partition that has fewer than shortReplayBytes to
// replay. Their fsyncs would take most of the stop's time, and hardly shorten the start.
const (
	manyReplicas     = 4000
	shortReplayBytes = 64 << 10
)

func (p *partition) savesLastCheckpoint() bool {
	if p.partition.Topic < catalog.FirstUserTopic {
		return p.partition == catalog.Partition() || !p.shared.clusterStops.Load()
	}
	return p.stopping.Load() < manyReplicas || p.current.replica.ReplayBytes() >= shortReplayBytes
}
