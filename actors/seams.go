package actors

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Seams are the dependencies that a simulation replaces. Nothing else in this package reads a
// clock, draws a random number, starts a goroutine or opens a file.
type Seams struct {
	// Clock provides the time and timers.
	Clock Clock
	// Disk stores this broker's logs.
	Disk Disk
	// Pool runs blocking work (writes, fsyncs, cold reads) outside the actors.
	Pool Pool
	// Stopwatch returns a monotonic reading for measuring latency only. No decision may depend on
	// it, or simulations would not be repeatable. If it is nil, all durations are zero.
	Stopwatch func() time.Duration
	// Peers carries frames to the other brokers. It is nil if there are none.
	Peers Peers
	// Store holds tiered records. Without it, uploads and reads of tiered records fail.
	Store Store
	// Dispatcher and Mailbox are used for every actor. The defaults are protoactor's dispatcher and
	// the mailbox of internal/env/mailbox.go.
	Dispatcher actor.Dispatcher
	Mailbox    actor.MailboxProducer
}

// Peers carries frames to other brokers: each at most once, and in order within one link. Frames
// may be lost silently when a link ends. The implementation passes incoming frames to Node.Receive,
// and reports links that start or end to Node.Reachable.
type Peers interface {
	// Send passes a frame of at most MaxFrameBytes to the link to a node, without blocking. It
	// returns false if the frame was definitely not sent. The link takes ownership of the frame.
	Send(to id.Node, frame []byte) bool
}

// QueuedPeers is implemented by Peers whose links have a send queue. Large frames are then sent no
// faster than a link drains.
type QueuedPeers interface {
	Peers
	// Queued returns about how many bytes wait to be sent to a node.
	Queued(to id.Node) int
}

// Disk creates, opens and removes replicas' logs. Its register of replicas outlives the logs, so a
// registered replica whose log is missing counts as data loss, never as a new replica.
type Disk interface {
	// Create durably creates a replica's log, and registers it. birth is a founder's initial
	// checkpoint. If it is nil, the replica is empty and waits for its first snapshot. Creating an
	// existing replica succeeds and changes nothing.
	Create(p id.Partition, r id.Replica, birth *partitions.Checkpoint, state partitions.HardState) error
	// Open recovers and opens a log. A damaged log opens read-only: see Recovered().Damage. If
	// nothing can be read, the error wraps partitions.ErrDamaged.
	Open(p id.Partition, r id.Replica) (partitions.Log, error)
	// Registered reports whether a replica was ever created here.
	Registered(r id.Replica) bool
	// Replicas returns the replicas of a partition that were created here and not removed, in
	// ascending order. A starting broker uses it to find its catalog replica before it can reach
	// any peer.
	Replicas(p id.Partition) []id.Replica
	// Held returns every replica that was created here and not removed, with its partition.
	Held() map[id.Replica]id.Partition
	// Remove permanently deletes a replica's log, and records in the register that this was
	// intended.
	Remove(p id.Partition, r id.Replica) error
	// Space measures the free space.
	Space() (partitions.Space, error)
}

// LeveledDisk is implemented by a Disk whose formats depend on the cluster's feature level.
type LeveledDisk interface {
	Disk
	// SetFeatureLevel allows the formats up to a level. It must not block, and ignores a level that is
	// lower than an earlier one.
	SetFeatureLevel(id.Level)
}
