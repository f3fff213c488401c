package actors

import (
	"fmt"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/queueing"
	"troupe/actors/internal/tiering"
	"troupe/partitions"
	"troupe/partitions/id"
)

// address is how the rest of the broker reaches a partition and reads its published state. It
// exists as long as this broker hosts the partition, across all instances.
type address struct {
	partition       id.Partition
	replica         id.Replica
	name            string // of the actor, also used in the log
	pid             *actor.PID
	queue           requestQueue[request]
	requests        atomic.Uint64 // the last request number
	ticking         atomic.Bool   // the replica needs every tick
	cached          atomic.Int64  // bytes that the replica can drop from its cache
	logBytes        atomic.Int64  // the size of the log at the last measureLog
	segments        atomic.Int64  // and its number of segments
	resized         atomic.Bool   // that size may have changed
	appendedBytes   atomic.Int64  // a running total of the entries' payloads
	tierBacklog     atomic.Int64  // see partitions.TierStatus.Backlog
	retains         atomic.Bool   // the replica needs retain messages: its topic has a retention limit, or is compacted or tiered
	ages            atomic.Bool   // the topic has a time limit, or the partition has a coordinator, whose state expires
	unindexed       atomic.Bool   // the log has segments to index in the background
	leads           atomic.Uint64 // the term in which the replica leads and serves, or 0
	alone           atomic.Bool   // the replica has not heard from a leader for silentTicks
	opens           atomic.Int64  // monotonic time at which it first began to open; 0 once it has opened or reported a problem
	leaderlessSince atomic.Int64  // monotonic time since which the replica has known no leader; 0 if it knows one or is not running
	announced       id.Term       // the value of leads that was last broadcast; only the ticker uses it
	deferred        deferredTicks
	schedule        schedule
	sleep           sleepState
	route           *route
	served          servedBounds              // for Router.Watch; route.watches.mu guards it
	inbox           requestQueue[peerMessage] // messages from replicas on other brokers
	inboxBytes      atomic.Int64              // bytes in inbox
	problem         atomic.Pointer[string]
	lags            atomic.Pointer[[]lag] // followers that lagged at the last check, or nil

	oldestProducer  atomic.Int64 // see Replica.OldestProducerTime
	producers       atomic.Int64 // see Replica.ProducerCount
	times           timeRange
	damageState     atomic.Pointer[damageState] // nil until the replica is quarantined
	compactionStall atomic.Pointer[string]      // why compaction cannot proceed, or nil
	queueState      queueing.Published
	tierStall       atomic.Pointer[tiering.Stall] // nil unless the leader has a problem with tiered storage

	deleted       atomic.Bool   // the topic is in catalog.State.Deleted; only the catalog actor writes it
	rival         atomic.Uint64 // see Replica.Rival
	awaitsRestore atomic.Bool   // see Replica.AwaitsRestore

	electorate atomic.Pointer[electorate] // nil unless the replica is alone

	limitGauge limitGauge
	heldGauge  heldGauge
	follower   followerState
}

// newAddress creates the address of a partition whose actor is a child of node.
func newAddress(s *shared, node *actor.PID, p id.Partition, r id.Replica) *address {
	a := &address{partition: p, replica: r, name: replicaName(p, r)}
	a.pid = s.system.NewLocalPID(node.Id + "/" + a.name)
	a.queue.limit = s.limits.Requests
	a.queue.wake = func() { s.send(a.pid, wake{}) }
	a.inbox.limit, a.inbox.wake = s.limits.Mail, a.queue.wake
	a.route = s.leaders.route(p)
	a.opens.Store(max(1, int64(s.seams.Clock.Now().Elapsed)))
	return a
}

// replicaName returns a name that no other actor of this broker ever has, because replica ids are not reused.
func replicaName(p id.Partition, r id.Replica) string { return fmt.Sprintf("partition/%v-r%d", p, r) }

// submit queues a request, or rejects it.
func (a *address) submit(q request) {
	if err := a.queue.push(q); err != nil {
		q.reject(fmt.Errorf("%s: %w", a.name, err))
	}
}

// leading reports whether this broker leads the partition, as far as it knows. It is false for nil.
func (a *address) leading() bool {
	if a == nil {
		return false
	}
	term := a.leads.Load()
	return term != 0 && term >= a.route.seen.Load()
}

func (a *address) next() partitions.Request { return partitions.Request(a.requests.Add(1)) }

// setProblem publishes the partition's problem for operators. "" clears it.
func (a *address) setProblem(problem string) { a.problem.Store(&problem) }

func (a *address) readProblem() string {
	if p := a.problem.Load(); p != nil {
		return *p
	}
	return ""
}
