package actors

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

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
