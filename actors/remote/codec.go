package remote

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// On the wire, frames are protobuf messages of protoactor's remote. Every field here is a tag byte,
// a varint length and that many bytes:
//
//	RemoteMessage
//	└─ 1 message_batch
//	   ├─ 1 type_names, 2 targets
//	   └─ 3 envelopes, one for each frame; empty for an empty frame
//	      └─ 2 message_data, a BytesValue
//	         └─ 1 value, the frame
//
// protoactor and protobuf would copy a frame twice to encode that, and three times to decode it. So
// protoactor handles only empty BytesValues, and codec moves the frames: by reference into gRPC's
// writer, and with one copy out of gRPC's buffers.
const (
	tagBatch    = 1<<3 | byte(protowire.BytesType)
	tagEnvelope = 3<<3 | byte(protowire.BytesType)
	tagData     = 2<<3 | byte(protowire.BytesType)
	tagValue    = 1<<3 | byte(protowire.BytesType)
)

// outgoingBatch is a message batch to encode.
type outgoingBatch struct {
	header []byte // the encoded fields that precede the envelopes
	frames []queuedFrame
}

// incomingMessage is a decoded message. If frames is not empty, it holds the frame of each envelope
// of the message, and the envelopes are empty. A stream reuses it, which invalidates the last message.
type incomingMessage struct {
	message *remote.RemoteMessage
	frames  [][]byte
	reader  fieldReader
	parts   batchParts
}

// batchParts is the memory of a decoded batch. All batches of a stream have the same header, so it is
// parsed only once.
type batchParts struct {
	next, header []byte               // the header that is being read, and the last one
	parsed       *remote.MessageBatch // header, or nil; it is never changed

	wrapper   remote.RemoteMessage_MessageBatch
	batch     remote.MessageBatch
	targets   []*actor.PID
	envelopes [mergedFrames]remote.MessageEnvelope
	pointers  [mergedFrames]*remote.MessageEnvelope
}

// assemble returns a batch with the header in next, and n empty envelopes. It returns nil if the header
// is invalid or has unknown fields.
func (p *batchParts) assemble(n int) *remote.RemoteMessage_MessageBatch {
	if p.parsed == nil || !bytes.Equal(p.next, p.header) {
		parsed := new(remote.MessageBatch)
		if proto.Unmarshal(p.next, parsed) != nil || len(parsed.ProtoReflect().GetUnknown()) > 0 {
			return nil
		}
		p.parsed, p.header = parsed, append(p.header[:0], p.next...)
	}
	for i := range n {
		p.envelopes[i], p.pointers[i] = remote.MessageEnvelope{}, &p.envelopes[i]
	}
	p.targets = append(p.targets[:0], p.parsed.Targets...) // the guard replaces them
	p.batch = remote.MessageBatch{
		TypeNames: p.parsed.TypeNames, Targets: p.targets, Senders: p.parsed.Senders, Envelopes: p.pointers[:n],
	}
	p.wrapper.MessageBatch = &p.batch
	return &p.wrapper
}

// codec encodes outgoingBatch and decodes incomingMessage. It leaves other types to protobuf.
type codec struct{ protobuf encoding.CodecV2 }

func newCodec() codec { return codec{encoding.GetCodecV2(grpcproto.Name)} }

// Name implements encoding.CodecV2. The empty name keeps gRPC's default content type.
func (codec) Name() string { return "" }

// Marshal implements encoding.CodecV2.
func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	if batch, ok := v.(*outgoingBatch); ok {
		return batch.encode(), nil
	}
	return c.protobuf.Marshal(v)
}

// Unmarshal implements encoding.CodecV2.
func (c codec) Unmarshal(data mem.BufferSlice, v any) error {
	in, ok := v.(*incomingMessage)
	if !ok {
		return c.protobuf.Unmarshal(data, v)
	}
	if in.decodeBatch(data) {
		return nil
	}
	clear(in.frames)
	in.frames = in.frames[:0]
	return c.protobuf.Unmarshal(data, in.message)
}

// fieldSize returns the encoded size of a field that holds n bytes.
func fieldSize(n int) int { return 1 + protowire.SizeBytes(n) }

// envelopeSize returns the size of the fields of a frame's envelope.
func envelopeSize(frame int) int {
	if frame == 0 {
		return 0
	}
	return fieldSize(fieldSize(frame))
}

func appendFieldHeader(b []byte, tag byte, n int) []byte {
	return protowire.AppendVarint(append(b, tag), uint64(n))
}

// encode returns the encoded RemoteMessage, which shares the frames' memory.
func (b *outgoingBatch) encode() mem.BufferSlice {
	const fieldHeader = 1 + binary.MaxVarintLen32
	size, parts := len(b.header), 0
	for _, f := range b.frames {
		size += fieldSize(envelopeSize(f.size))
		parts += 1 + len(f.parts)
	}
	out := make(mem.BufferSlice, 0, parts)
	headers := make([]byte, 0, len(b.header)+(1+3*len(b.frames))*fieldHeader)
	headers = append(appendFieldHeader(headers, tagBatch, size), b.header...)
	for _, f := range b.frames {
		headers = appendFieldHeader(headers, tagEnvelope, envelopeSize(f.size))
		if f.size > 0 {
			headers = appendFieldHeader(appendFieldHeader(headers, tagData, fieldSize(f.size)), tagValue, f.size)
		}
		out, headers = append(out, mem.SliceBuffer(headers)), headers[len(headers):]
		out = f.lease.appendParts(out, f.parts)
	}
	return out
}

// decodeBatch decodes a batch in the form that encode writes, and within the guard's limits. It
// returns false for any other message, valid or not, and then leaves in.message unchanged.
func (in *incomingMessage) decodeBatch(data mem.BufferSlice) bool {
	r := &in.reader
	r.Reset(data)
	defer r.Close()
	if tag, n := r.field(); tag != tagBatch || n != r.Remaining() {
		return false
	}
	header := in.parts.next[:0]
	tag, n := r.field()
	for ; tag != tagEnvelope; tag, n = r.field() {
		if tag == 0 || len(header)+n > headerBytes {
			return false
		}
		header = r.appendTo(appendFieldHeader(header, tag, n), n)
	}
	for {
		if n > 0 {
			n = r.onlyField(tagValue, r.onlyField(tagData, n))
		}
		if tag != tagEnvelope || n < 0 || n > MaxFrame || len(in.frames) == mergedFrames {
			return false
		}
		in.frames = append(in.frames, r.take(n))
		if r.Remaining() == 0 {
			break
		}
		tag, n = r.field()
	}
	in.parts.next = header
	batch := in.parts.assemble(len(in.frames))
	if batch == nil {
		return false
	}
	in.message.MessageType = batch
	return true
}

// fieldReader reads length-delimited protobuf fields with one-byte tags from gRPC's buffers.
type fieldReader struct {
	mem.Reader
	views [][]byte
}

// field reads a field's tag and length. It returns tag 0 if there is no complete field of that kind.
func (r *fieldReader) field() (tag byte, n int) {
	tag, err := r.ReadByte()
	if err != nil || tag >= 0x80 || protowire.Type(tag&7) != protowire.BytesType {
		return 0, 0
	}
	length, err := binary.ReadUvarint(&r.Reader)
	if err != nil || length > uint64(r.Remaining()) {
		return 0, 0
	}
	return tag, int(length)
}

// onlyField reads the header of a field that must have the given tag and fill the next size bytes.
// It returns the field's length, or -1.
func (r *fieldReader) onlyField(want byte, size int) int {
	end := r.Remaining() - size
	if tag, n := r.field(); tag == want && r.Remaining()-n == end {
		return n
	}
	return -1
}

// take returns a copy of the next n bytes, which field has shown to be there.
func (r *fieldReader) take(n int) []byte {
	r.views, _ = r.Peek(n, r.views[:0])
	b := bytes.Join(r.views, nil) // unlike make, it does not zero the memory first
	clear(r.views)
	_, _ = r.Discard(n)
	return b
}

// appendTo is like take, but appends the bytes to b.
func (r *fieldReader) appendTo(b []byte, n int) []byte {
	b = slices.Grow(b, n)[:len(b)+n]
	_, _ = r.Read(b[len(b)-n:])
	return b
}
