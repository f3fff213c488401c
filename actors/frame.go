package actors

import (
	"encoding/binary"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// MaxFrameBytes is the size of the largest frame that a link between two brokers carries: a batch
// of 4 MiB and what goes with it. Larger frames are sent in chunks.
const MaxFrameBytes = 4<<20 + frameOverheadBytes

// frameOverheadBytes is more than any frame adds to the one batch that it carries.
const frameOverheadBytes = 64 << 10

// frameVersion is the version of the frame layout. Any other causes partitions.ErrNewer.
const frameVersion = 1

// A frame between two brokers is little endian, without padding. The link detects corruption and
// authenticates the sender. Additions must wait for the cluster's feature level: see shared.level.
//
//	+---------+------+-----------------------------------------------------------------+
//	| version | kind | body, to the end of the frame                                   |   u8, u8
//	+---------+------+-----------------------------------------------------------------+
//	1 messages   n × { partition, length u32, message (partitions/replica/message_codec.go) }, n ≥ 1
//	2 request    frame_request.go
//	3 response   frame_response.go
//	4 cancel     number u64 of a request whose wait is to end
//	5 leaders    n × { partition, term u64 }: what the sender leads and serves; term 0: its replica knows no leader
//	6 chunk      number u64 | total size u32 | position u32 | bytes: part of a frame above MaxFrameBytes
//	7 lost       n × replica u64: the sender's replicas that have lost their logs
//	8 health     peer_health.go
//	9 full       empty: the sender's disk is full; its next health frame has the message for operators
//	10 clock     peer_clocks.go
//	11 large     peer_large_request.go
//	12 usage     peer_usage.go
//	13 limits    limit_usage.go
//	14 ping      frame_ping.go
//	15 pong      likewise
//	16           not to be reused
//	17 startup   a ping with more fields
//	18 beat      frame_beat.go
//	20 to 22     frame_bulk.go
//	23 to 25     frame_changes.go
//
//	partition    topic u64 | number u32
const (
	frameMessages = 1
	frameRequest  = 2
	frameResponse = 3
	frameCancel   = 4
	frameLeaders  = 5
	frameChunk    = 6
	frameLost     = 7
	frameHealth   = 8
	frameFull     = 9
	frameClock    = 10

	frameLargeRequest = 11
	frameUsage        = 12
	frameLimits       = 13
	framePing         = 14
	framePong         = 15
	frameStartupPing  = 17
	frameBeat         = 18

	frameBarrier   = 20
	frameReceipt   = 21
	frameBulkChunk = 22

	frameLeaderChanges   = 23
	frameCapacityChanges = 24
	frameResend          = 25

	frameHeader    = 2
	partitionBytes = 8 + 4
	messageHeader  = partitionBytes + 4
	leaderBytes    = partitionBytes + 8
	chunkHeader    = 8 + 4 + 4
)

// startFrame starts a frame of a kind, with capacity for a body of the given size.
func startFrame(kind byte, body int) []byte {
	return append(make([]byte, 0, frameHeader+body), frameVersion, kind)
}

// openFrame returns a frame's kind and body. It returns partitions.ErrMalformed for a truncated
// frame, and partitions.ErrNewer for an unknown version.
func openFrame(b []byte) (kind byte, body frameReader, err error) {
	switch {
	case len(b) < frameHeader:
		return 0, frameReader{}, fmt.Errorf("truncated frame of %d bytes: %w", len(b), partitions.ErrMalformed)
	case b[0] != frameVersion:
		return 0, frameReader{}, fmt.Errorf("unsupported frame version %d: this broker supports version %d: %w",
			b[0], frameVersion, partitions.ErrNewer)
	}
	return b[1], frameReader{rest: b[frameHeader:]}, nil
}

// carriedMessage is a message to a replica of a partition.
type carriedMessage struct {
	partition id.Partition
	message   replica.Message
}

// size returns its encoded size.
func (c carriedMessage) size() int { return messageHeader + c.message.Size() }

func (c carriedMessage) appendTo(b []byte) []byte {
	b = appendPartition(b, c.partition)
	at := len(b)
	b = c.message.AppendTo(append(b, 0, 0, 0, 0))
	binary.LittleEndian.PutUint32(b[at:], uint32(len(b)-at-4))
	return b
}

// led is a partition that a broker leads in a term.
type led struct {
	partition id.Partition
	term      id.Term
}

func leadersFrame(all []led) []byte {
	b := startFrame(frameLeaders, len(all)*leaderBytes)
	for _, l := range all {
		b = appendLed(b, l)
	}
	return b
}

func appendLed(b []byte, l led) []byte {
	return binary.LittleEndian.AppendUint64(appendPartition(b, l.partition), uint64(l.term))
}

func (r *frameReader) led() led { return led{partition: r.partition(), term: id.Term(r.u64())} }

func (r *frameReader) leaders() ([]led, error) {
	all := make([]led, 0, len(r.rest)/leaderBytes)
	for len(r.rest) > 0 && !r.short {
		all = append(all, r.led())
	}
	if r.short {
		return nil, r.malformed("leaders")
	}
	return all, nil
}

func lostFrame(replicas []id.Replica) []byte {
	b := startFrame(frameLost, len(replicas)*8)
	for _, r := range replicas {
		b = binary.LittleEndian.AppendUint64(b, uint64(r))
	}
	return b
}

func (r *frameReader) lost() ([]id.Replica, error) {
	all := make([]id.Replica, 0, len(r.rest)/8)
	for len(r.rest) > 0 && !r.short {
		all = append(all, id.Replica(r.u64()))
	}
	if r.short {
		return nil, r.malformed("lost replicas")
	}
	return all, nil
}

// chunk is a part of a frame above MaxFrameBytes. Each sender numbers its chunked frames.
type chunk struct {
	number   uint64
	size, at uint32
	bytes    []byte
}

func (p chunk) frame() []byte {
	b := startFrame(frameChunk, chunkHeader+len(p.bytes))
	b = binary.LittleEndian.AppendUint64(b, p.number)
	b = binary.LittleEndian.AppendUint32(b, p.size)
	return append(binary.LittleEndian.AppendUint32(b, p.at), p.bytes...)
}

func (r *frameReader) chunk() (chunk, error) {
	p := chunk{number: r.u64(), size: r.u32(), at: r.u32()}
	p.bytes, r.rest = r.rest, nil
	if r.short || len(p.bytes) == 0 || uint64(p.at)+uint64(len(p.bytes)) > uint64(p.size) {
		return chunk{}, r.malformed("piece")
	}
	return p, nil
}

func cancelFrame(number uint64) []byte {
	return binary.LittleEndian.AppendUint64(startFrame(frameCancel, 8), number)
}

// cancel reads the number of the request whose wait is to end.
func (r *frameReader) cancel() (uint64, error) {
	n := r.u64()
	return n, r.end("cancel")
}

func appendPartition(b []byte, p id.Partition) []byte {
	b = binary.LittleEndian.AppendUint64(b, uint64(p.Topic))
	return binary.LittleEndian.AppendUint32(b, uint32(p.Number))
}
