package replica

import (
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
)

// maxQuietParked bounds the parked fetches whose deadlines QuietTicks examines.
const maxQuietParked = 8

// QuietTicks returns how many of the next ticks would only advance counters: they send no message
// and end no wait. The owner may defer them, and deliver them before the next Step or the next tick
// that is due. Any call that changes the replica can change the result.
//
// A follower that receives heartbeats needs no tick of its own, and a leader one for each
// heartbeat.
func (r *Replica) QuietTicks(now time.Duration) int {
	if r.failure != nil || r.stateMachine != nil || !r.reconfiguration.isSealed() || !r.reconfiguration.settled() || r.checkpoint.turn.waiting {
		return 0
	}
	if r.role == partitions.RoleFollower && r.leader != 0 && len(r.reads.parked) == 0 && !r.crash.running() && !r.sleep.promise.open {
		return max(0, overdueTicks-r.peers.silentTicks)
	}
	if !r.ready || len(r.reads.parked) > maxQuietParked || r.transactions.waiting() || len(r.peers.snapshots) > 0 {
		return 0
	}
	if r.mayTransfer() {
		return 0
	}
	ticks := partitions.HeartbeatTicks - (r.peers.ticks - r.peers.lastHeartbeat)
	for i := range r.reads.parked {
		ticks = min(ticks, int((r.reads.parked[i].Until-now)/(partitions.TickMillis*time.Millisecond)))
	}
	return max(0, int(min(time.Duration(ticks), (r.queues.wakeAt()-max(now, 0))/(partitions.TickMillis*time.Millisecond))))
}

// mayTransfer reports whether a leader has a reason to transfer its leadership.
func (r *Replica) mayTransfer() bool {
	want := r.reconfiguration.want.Replicas
	return len(want) > 0 && want[0].Replica != r.options.Replica && r.choice.accepts(want[0].Replica) ||
		r.choice.outranked() || r.log.baseMissing
}

// Deferrable reports whether a leader does not need m before its next tick or request, given the result of its
// AppliedAll. That holds for the response to a periodic heartbeat, and for a follower's acknowledgement of the whole
// log, which a quorum has given already.
func (m Message) Deferrable(applied id.Index) bool {
	switch m.raft.GetType() {
	case pb.MsgHeartbeatResp:
		return applied != 0 && !m.Urgent()
	case pb.MsgAppResp:
		return applied != 0 && !m.raft.GetReject() && id.Index(m.raft.GetIndex()) == applied
	}
	return false
}

// AppliedAll returns the log's last index if that entry is applied, and otherwise 0.
func (r *Replica) AppliedAll() id.Index {
	if r.applied.index != r.log.last {
		return 0
	}
	return r.log.last
}
