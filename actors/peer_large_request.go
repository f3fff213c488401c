package actors

import (
	"encoding/binary"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/batch"
)

// A request that does not fit into one frame is sent in chunks. Requests must arrive in the order of
// their numbers, and smaller ones pass it on the way. So it is numbered when its last chunk leaves,
// and the number comes at the end:
//
//	+------------------------------------------------+------------+
//	| as in frame_request.go, with 0 as its number   | number u64 |   kind 11
//	+------------------------------------------------+------------+
const numberBytes = 8

// maxRequestBytes is the size of the largest request frame that another broker accepts.
const maxRequestBytes = batch.MaxBytes + frameOverheadBytes

// largeRequestFrame converts a request frame, whose memory it takes over. The number is left zero.
func largeRequestFrame(request []byte) []byte {
	request[1] = frameLargeRequest
	return binary.LittleEndian.AppendUint64(request, 0)
}

// largeRequest converts the body in place, and returns it as the body of an ordinary request.
func (r *frameReader) largeRequest() (frameReader, error) {
	end := len(r.rest) - numberBytes
	if end < requestHeader {
		return frameReader{}, r.malformed("large request")
	}
	copy(r.rest[numberAt-frameHeader:], r.rest[end:])
	return frameReader{rest: r.rest[:end]}, nil
}

// sendLargeRequest queues a request to be sent in chunks, or rejects it.
func (c *peerSender) sendLargeRequest(f *forward) {
	frame := largeRequestFrame(f.frame)
	f.frame = nil
	if !c.sendChunked(&chunkedFrame{size: len(frame), frame: frame, request: f, stream: f.stream()}) {
		c.rejectQueued(f)
	}
}

// rejectQueued rejects a request because the queue of chunked frames is full.
func (c *peerSender) rejectQueued(f *forward) {
	c.safely(func() {
		f.request.reject(fmt.Errorf("%v: %d bytes are queued for broker %v: %w",
			f.partition, c.chunked.bytes, c.peer.node, partitions.ErrThrottled))
	})
}

// dropSuperseded rejects the unsent large requests whose partition another broker leads by now.
func (c *peerSender) dropSuperseded() {
	c.dropChunked(func(l *chunkedFrame) bool {
		if l.request == nil {
			return false
		}
		leader, _ := c.leaders.leader(l.request.partition)
		return leader != 0 && leader != c.peer.node
	})
}
