package remote

import (
	"fmt"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/protobuf/encoding/protowire"
)

const (
	// MaxFrame is the largest frame a link carries: a batch of 4 MiB, and what goes around it.
	MaxFrame = 4<<20 + 64<<10
	// mergedFrames is how many frames travel as one message of gRPC at most. Together they stay below messageBytes.
	mergedFrames = 16
	messageBytes = 80 << 20
	// frameType is the one type of message that links carry: its bytes are a frame. The library looks types up by name, and
	// crashes over one it does not know.
	frameType = "google.protobuf.BytesValue"
	// receiverName is the one actor that links reach.
	receiverName = "link"
)

// guard lets messages of one peer pass to the library, in the one form that links have.
type guard struct {
	receiver  *actor.PID
	peer      *actor.PID // the sender that every frame gets, whatever the peer wrote
	connected bool       // the opening message was seen
}

// pass checks a message, and addresses its frames. It returns errForeign for any other form. What it lets
// pass indexes no list beyond its end, names no type but ours, and reaches no actor but ours: each of these would let the
// peer end this process.
func (g *guard) pass(m *remote.RemoteMessage) error {
	switch t := m.MessageType.(type) {
	case *remote.RemoteMessage_ConnectRequest:
		if t.ConnectRequest.GetServerConnection() == nil || g.connected {
			return fmt.Errorf("the peer sent a repeated or invalid connect request: %w", errForeign)
		}
		g.connected = true
		return nil
	case *remote.RemoteMessage_MessageBatch:
		if !g.connected {
			return fmt.Errorf("the peer sent messages before its connect request: %w", errForeign)
		}
		return g.passBatch(t.MessageBatch)
	}
	return fmt.Errorf("unexpected message type %T: %w", m.MessageType, errForeign)
}

func (g *guard) passBatch(b *remote.MessageBatch) error {
	if len(b.GetEnvelopes()) == 0 || len(b.Envelopes) > mergedFrames {
		return fmt.Errorf("the batch has %d messages: must be 1 to %d: %w",
			len(b.GetEnvelopes()), mergedFrames, errForeign)
	}
	if len(b.TypeNames) != 1 || b.TypeNames[0] != frameType {
		return fmt.Errorf("unexpected message types %.100q: %w", b.TypeNames, errForeign)
	}
	if len(b.Targets) != 1 || b.Targets[0].GetId() != receiverName || b.Targets[0].GetRequestId() != 0 {
		return fmt.Errorf("the message is addressed to a recipient other than %q: %w", receiverName, errForeign)
	}
	if len(b.Senders) != 0 {
		return fmt.Errorf("the message must not have a sender field: %w", errForeign)
	}
	for _, e := range b.Envelopes {
		if e.TypeId != 0 || e.Target != 0 || e.Sender != 0 || e.SerializerId != 0 || e.TargetRequestId != 0 || e.SenderRequestId != 0 || e.MessageHeader != nil {
			return fmt.Errorf("the message envelope has a header or a nonzero routing field: %w", errForeign)
		}
		n, ok := frameBytes(e.MessageData)
		if !ok {
			return fmt.Errorf("the message has no frame: %w", errForeign)
		}
		if n > MaxFrame {
			return fmt.Errorf("the frame has %d bytes: must be at most %d: %w", n, MaxFrame, errForeign)
		}
		e.Sender = 1
	}
	b.Targets[0] = g.receiver
	b.Senders = []*actor.PID{g.peer}
	return nil
}

// frameOverhead is about what a frame takes beside its bytes. Frames are charged with it, so that empty ones
// meet a bound too.
const frameOverhead = 256

// charge is what a frame counts for, against PeerBytes.
func charge(frame int) int { return frame + frameOverhead }

// frameBytes returns the length of the frame in an encoded BytesValue, which is field 1 and nothing else; nothing at all is
// an empty frame.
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
