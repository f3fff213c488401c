package actors

import (
	"log/slog"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/keyindex"
	"troupe/partitions/replica"
)

// The packages in internal/ see the broker, a partition and the catalog actor through these adapters.

// brokerHost implements env.Broker.
type brokerHost struct{ *shared }

func (b brokerHost) Node() id.Node               { return b.node }
func (b brokerHost) Logger() *slog.Logger        { return b.log }
func (b brokerHost) Now() partitions.Moment      { return b.seams.Clock.Now() }
func (b brokerHost) Newest() *catalog.State      { return b.newest.Load() }
func (b brokerHost) Title(p id.Partition) string { return b.title(p) }
func (b brokerHost) Send(to *actor.PID, m any)   { b.send(to, m) }
func (b brokerHost) Run(kind Work, job func())   { b.seams.Pool.Run(kind, job) }

func (b brokerHost) SendAfter(d time.Duration, to *actor.PID, m any) func() {
	return b.sendAfter(d, to, m)
}

// partitionHost implements env.Partition, and the hosts of packages compacting, keys, queueing and tiering.
type partitionHost struct{ p *partition }

func (h partitionHost) Running() bool                    { return h.p.running() }
func (h partitionHost) Replica() *replica.Replica        { return h.p.current.replica }
func (h partitionHost) Log() partitions.Log              { return h.p.current.log }
func (h partitionHost) After(d time.Duration, do func()) { h.p.after(d, do) }
func (h partitionHost) Resumer() func(do func())         { return h.p.resumer() }
func (h partitionHost) NoteDamage(err error)             { h.p.noteDamage(err) }

func (h partitionHost) Quarantine() *replica.Quarantine { return h.p.current.quarantine }
func (h partitionHost) Self() *actor.PID                { return h.p.self }
func (h partitionHost) LogOpen() bool                   { return h.p.logOpen() }
func (h partitionHost) Leaving() bool                   { return h.p.leaving() }
func (h partitionHost) Settings() *partitions.Settings  { return h.p.topicSettings() }
func (h partitionHost) RebuildAborted(err error) bool   { return h.p.rebuildAborted(err) }
func (h partitionHost) CarryOut()                       { h.p.carryOutReplica() }

func (h partitionHost) Serving() bool                   { return h.p.serving() }
func (h partitionHost) SteppingAside() bool             { return h.p.steppingAside() }
func (h partitionHost) LeadTerm() uint64                { return h.p.leads.Load() }
func (h partitionHost) Fail(err error)                  { h.p.fail(err) }
func (h partitionHost) ClientReadError(err error) error { return h.p.clientReadError(err) }

func (h partitionHost) NeedRetention() {
	if !h.p.retains.Load() {
		h.p.retains.Store(true)
	}
}

func (h partitionHost) NewRequest() partitions.Request { return h.p.next() }
func (h partitionHost) Moment() partitions.Moment      { return h.p.clocks.forClients() }

func (h partitionHost) TakeKeyIndex() (index keyindex.Index) {
	index, h.p.current.keys = h.p.current.keys, index
	return index
}

func (h partitionHost) StoreTrim(t *replica.Trim) { h.p.storeTrim(t) }

func (h partitionHost) Compacted(a partitions.CompactAnswer) {
	if q, ok := h.p.finish(a.Request).(*compactRequest); ok {
		q.respond(a)
	}
}

func (h partitionHost) RunJob(kind Work, name string, work func(env.Job) error, done func(error)) {
	h.p.runJob(kind, name, work, done)
}

// spaceHost implements compacting.Disk.
type spaceHost struct{ s *shared }

func (h spaceHost) Space() (partitions.Space, int64) { return h.s.space.space() }
func (h spaceHost) Full() bool                       { return h.s.space.err() != nil }

func (h spaceHost) Spent(bytes int64) {
	if h.s.space.spent(bytes) {
		h.s.send(h.s.diskMonitor, reserveReached{})
	}
}

// These methods make an address a scrub.Replica.

func (a *address) Partition() id.Partition { return a.partition }
func (a *address) Actor() *actor.PID       { return a.pid }
func (a *address) Opening() bool           { return a.opens.Load() != 0 }
func (a *address) LogBytes() int64         { return a.logBytes.Load() }

// componentHost is what every component of the catalog actor needs from it. See bucket.Host for the
// exported methods.
type componentHost interface {
	Self() *actor.PID
	State() *catalog.State
	Stopping() bool
	halting() bool
	failed() bool
	// own returns the local replica of the catalog's partition, or nil.
	own() *address
	// crash stops the actor's work permanently.
	crash(error)
}

// catalogHost implements bucket.Host, and the hosts of the controller and the follower.
type catalogHost struct{ c *catalogActor }

func (h catalogHost) Self() *actor.PID         { return h.c.self }
func (h catalogHost) State() *catalog.State    { return h.c.state }
func (h catalogHost) Stopping() bool           { return h.halting() || h.failed() }
func (h catalogHost) Leading() bool            { return h.c.own.leading() }
func (h catalogHost) Reconcile()               { h.c.reconcile() }
func (h catalogHost) Refresh(done func(error)) { h.c.router.Refresh(done) }

func (h catalogHost) halting() bool   { return h.c.halting != nil }
func (h catalogHost) failed() bool    { return h.c.broken != nil }
func (h catalogHost) own() *address   { return h.c.own }
func (h catalogHost) crash(err error) { h.c.crash(err) }
func (h catalogHost) isLoaded() bool  { return h.c.loaded }
func (h catalogHost) advance()        { h.c.advance() }
func (h catalogHost) rejoins() bool   { return h.c.rejoining.blocks(h.c) }

func (h catalogHost) newStateMachine() *catalog.StateMachine { return h.c.newStateMachine() }

func (h catalogHost) diverged() {
	h.c.rejoining.diverged(h.c, catalogDiverged{applied: true, stored: true})
}

func (h catalogHost) hosts(r id.Replica) bool { return h.c.hosted[r] != nil && !h.c.hosted[r].leaving }

func (h catalogHost) proposeAt(end id.Offset, p proposal, command catalog.Command) {
	h.c.proposeAt(end, p, command)
}

func (h catalogHost) Propose(command catalog.Command, done func(error)) {
	h.c.propose(command, proposalFunc(done))
}

func (h catalogHost) RepairTier(p id.Partition, q partitions.TierRepair, done func(partitions.TierRepairAnswer)) {
	h.c.router.RepairTier(p, q, done)
}

// proposalFunc is a proposal that needs only the error.
type proposalFunc func(error)

func (done proposalFunc) conclude(_ *catalogActor, _ catalog.Result, err error) { done(err) }
