package remote

import (
	"fmt"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/protobuf/encoding/protowire"
)

const (
	// MaxFrame is the largest frame that a link carries: a batch of 4 MiB plus its envelope.
	MaxFrame = 4<<20 + 64<<10
	// mergedFrames is the max number of frames in one gRPC message. Together they stay below
	// messageBytes.
	mergedFrames = 16
	messageBytes = 80 << 20
	// frameType is the only message type that links carry. Its bytes are a frame. The library looks
	// types up by name, and crashes on an unknown one.
	frameType = "google.protobuf.BytesValue"
	// receiverName is the only actor that links can reach.
	receiverName = "link"
)

// guard validates one peer's messages before they reach the library.
type guard struct {
	receiver  *actor.PID
	peer      *actor.PID // set as the sender of every frame
	connected bool       // the connect request was received
}

// pass validates a message and sets the addresses of its frames. It returns errNotPermitted for any
// unexpected form. An accepted message has no index out of range, no type but frameType, and no
// target but the receiver. Any of those would let the peer crash this process.
func (g *guard) pass(m *remote.RemoteMessage) error {
	switch t := m.MessageType.(type) {
	case *remote.RemoteMessage_ConnectRequest:
		if t.ConnectRequest.GetServerConnection() == nil || g.connected {
			return fmt.Errorf("the peer sent a repeated or invalid connect request: %w", errNotPermitted)
		}
		g.connected = true
		return nil
	case *remote.RemoteMessage_MessageBatch:
		if !g.connected {
			return fmt.Errorf("the peer sent messages before its connect request: %w", errNotPermitted)
		}
		return g.passBatch(t.MessageBatch)
	}
	return fmt.Errorf("unexpected message type %T: %w", m.MessageType, errNotPermitted)
}

func (g *guard) passBatch(b *remote.MessageBatch) error {
	if len(b.GetEnvelopes()) == 0 || len(b.Envelopes) > mergedFrames {
		return fmt.Errorf("the batch has %d messages: must be 1 to %d: %w",
			len(b.GetEnvelopes()), mergedFrames, errNotPermitted)
	}
	if len(b.TypeNames) != 1 || b.TypeNames[0] != frameType {
		return fmt.Errorf("unexpected message types %.100q: %w", b.TypeNames, errNotPermitted)
	}
	if len(b.Targets) != 1 || b.Targets[0].GetId() != receiverName || b.Targets[0].GetRequestId() != 0 {
		return fmt.Errorf("the message is addressed to a recipient other than %q: %w", receiverName, errNotPermitted)
	}
	if len(b.Senders) != 0 {
		return fmt.Errorf("the message must not have a sender field: %w", errNotPermitted)
	}
	for _, e := range b.Envelopes {
		if e.TypeId != 0 || e.Target != 0 || e.Sender != 0 || e.SerializerId != 0 || e.TargetRequestId != 0 || e.SenderRequestId != 0 || e.MessageHeader != nil {
			return fmt.Errorf("the message envelope has a header or a nonzero routing field: %w", errNotPermitted)
		}
		n, ok := frameBytes(e.MessageData)
		if !ok {
			return fmt.Errorf("the message has no frame: %w", errNotPermitted)
		}
		if n > MaxFrame {
			return fmt.Errorf("the frame has %d bytes: must be at most %d: %w", n, MaxFrame, errNotPermitted)
		}
		e.Sender = 1
	}
	b.Targets[0] = g.receiver
	b.Senders = []*actor.PID{g.peer}
	return nil
}

// frameOverhead approximates the memory that a frame takes besides its bytes. It is charged for
// each frame, so that empty frames are bounded too.
const frameOverhead = 256

// charge returns how much a frame counts against PeerBytes.
func charge(frame int) int { return frame + frameOverhead }

// frameBytes returns the length of the frame in an encoded BytesValue, which must have only field
// 1. Empty data is an empty frame.
func frameBytes(data []byte) (n int, ok bool) {
	if len(data) == 0 {
		return 0, true
	}
	number, kind, tag := protowire.ConsumeTag(data)
	if tag < 0 || number != 1 || kind != protowire.BytesType {
		return 0, false
	}
	frame, length := protowire.ConsumeBytes(data[tag:])
	return len(frame), length >= 0 && tag+length == len(data)
}
