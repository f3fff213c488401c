package remote

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/asynkron/protoactor-go/remote"
	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
)

// split cuts b at random positions, possibly into empty parts.
func split(random *rand.Rand, b []byte) (parts [][]byte) {
	for range random.IntN(6) {
		n := random.IntN(len(b) + 1)
		parts, b = append(parts, b[:n]), b[n:]
	}
	return append(parts, b)
}

func buffers(parts [][]byte) (data mem.BufferSlice) {
	for _, part := range parts {
		if len(part) > 0 {
			data = append(data, mem.SliceBuffer(part))
		}
	}
	return data
}

// libraryBatch returns the message that protoactor builds for frames, as released brokers send it.
func libraryBatch(frames [][]byte) *remote.RemoteMessage {
	message, batch := frameMessage(nil)
	batch.Envelopes = nil
	for _, frame := range frames {
		_, one := frameMessage(frame)
		batch.Envelopes = append(batch.Envelopes, one.Envelopes...)
	}
	return message
}

func marshal(t testing.TB, m proto.Message) []byte {
	t.Helper()
	b, err := proto.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// The codec writes the same bytes as protobuf, and reads them without its help.
func TestCodecMatchesProtobuf(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	source := make([]byte, 1<<15)
	for i := range source {
		source[i] = byte(random.Uint32())
	}
	for range 300 {
		out := &outgoingBatch{header: marshal(t, libraryBatch(nil).GetMessageBatch())}
		frames := make([][]byte, 1+random.IntN(mergedFrames))
		for i := range frames {
			// Sizes around the points at which a varint grows.
			size := max(0, []int{0, 1 << 7, 1 << 14}[random.IntN(3)]-8+random.IntN(12))
			frames[i] = source[i : i+size]
			out.frames = append(out.frames, queuedFrame{parts: split(random, frames[i]), size: size})
		}
		want := marshal(t, libraryBatch(frames))
		if got := out.encode().Materialize(); !bytes.Equal(got, want) {
			t.Fatalf("encoded %d bytes that differ from protobuf's %d", len(got), len(want))
		}
		in := &incomingMessage{message: new(remote.RemoteMessage)}
		if !in.decodeBatch(buffers(split(random, want))) {
			t.Fatal("a batch of protobuf's was left to protobuf")
		}
		if diff := cmp.Diff(frames, in.frames, cmp.Comparer(bytes.Equal)); diff != "" {
			t.Fatal(diff)
		}
	}
}

// FuzzCodec checks that the codec and protobuf agree on what any bytes mean.
func FuzzCodec(f *testing.F) {
	whole := marshal(f, libraryBatch([][]byte{[]byte("one"), nil, []byte("three")}))
	for i := range whole {
		changed := bytes.Clone(whole)
		changed[i]++
		f.Add(changed)
		f.Add(whole[:i])
	}
	f.Add(whole)
	f.Add(marshal(f, connectRequest()))
	f.Add(marshal(f, libraryBatch(make([][]byte, mergedFrames+1))))
	f.Fuzz(func(t *testing.T, b []byte) {
		want, in := new(remote.RemoteMessage), &incomingMessage{message: new(remote.RemoteMessage)}
		// Nothing remains of the stream's last batch, nor of the guard's changes to it.
		g := guard{connected: true}
		if !in.decodeBatch(buffers([][]byte{whole})) || g.pass(in.message) != nil {
			t.Fatal("a valid batch was rejected")
		}
		in.message, in.frames = new(remote.RemoteMessage), in.frames[:0]
		wantErr := proto.Unmarshal(b, want)
		err := newCodec().Unmarshal(buffers([][]byte{b[:len(b)/2], b[len(b)/2:]}), in)
		if err != nil || wantErr != nil {
			if err == nil || wantErr == nil {
				t.Fatalf("the codec returns %v, and protobuf %v", err, wantErr)
			}
			return
		}
		for i, frame := range in.frames {
			envelope := want.GetMessageBatch().GetEnvelopes()[i]
			if n, ok := frameBytes(envelope.MessageData); !ok || n != len(frame) || !bytes.HasSuffix(envelope.MessageData, frame) {
				t.Fatalf("frame %d is %x, but its envelope holds %x", i, frame, envelope.MessageData)
			}
			envelope.MessageData = nil
		}
		if !proto.Equal(want, in.message) {
			t.Fatalf("decoded %v, want %v", in.message, want)
		}
	})
}
