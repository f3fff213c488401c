package gateway

import (
	"bufio"
	"encoding/binary"
	"io"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// incomingFrame reads one frame into memory that it has reserved.
type incomingFrame struct {
	*connection
	from  *bufio.Reader
	held  *exchange.Hold
	until deadline // time spent waiting for memory does not count against the client

	size     int // as announced, without the length field
	reserved int // of cost
	used     int // by the buffer
}

// firstBulkStep is what a large frame reserves before any of it has arrived.
const firstBulkStep = 128 << 10

// read returns the frame's payload. A large frame takes memory in steps as it arrives. Once it has to wait, it waits
// for all that it needs: frames that each got a little would all be stuck.
func (f *incomingFrame) read() ([]byte, error) {
	length, err := f.from.Peek(lengthBytes)
	if err == nil {
		f.size = int(min(binary.BigEndian.Uint32(length), protocol.MaxFrameBytes+1))
	} else if err != io.EOF { // ReadFrameWithin reports a truncated frame
		return nil, err
	}
	limit := f.session.FrameLimit()
	if f.size < exchange.MinPooledFrame || f.size > limit {
		return protocol.ReadFrameWithin(f.from, limit, f.reserve)
	}
	// A client has to send a frame of at least half the size first, so that merely announcing large frames takes
	// no memory from other clients.
	if f.size <= 2*f.largest {
		if payload := f.held.Frame(f.size); payload != nil {
			return f.fill(payload)
		}
	}
	f.held.Expect(f.port, f.size)
	if first := min(f.size, firstBulkStep); f.held.TryFrame(first) {
		f.reserved = first
		return protocol.ReadFrameWithin(f.from, limit, f.reserve)
	}
	if _, err := f.from.Peek(f.from.Size()); err != nil { // see Hold.Expect
		return nil, unexpectedEOF(err)
	}
	if err := f.pause(f.size, true); err != nil {
		return nil, err
	}
	return f.fill(make([]byte, f.size))
}

// fill reads the frame into payload, which has its size.
func (f *incomingFrame) fill(payload []byte) ([]byte, error) {
	_, _ = f.from.Discard(lengthBytes) // they are buffered
	if _, err := io.ReadFull(f.from, payload); err != nil {
		return nil, unexpectedEOF(err)
	}
	return payload, nil
}

// cost returns the memory that the frame holds once it is complete.
func (f *incomingFrame) cost() int { return f.size + exchange.CopyBytes(f.size) }

// reserve precedes each growth of the buffer.
func (f *incomingFrame) reserve(more int) error {
	f.used += more
	need := f.used
	if need == f.size {
		need = f.cost()
	}
	short := need > f.reserved && !f.held.TryFrame(need-f.reserved)
	if !short {
		f.reserved = max(f.reserved, need)
	}
	if !short && more <= exchange.LargeAllocation {
		return nil
	}
	return f.pause(f.used, short)
}

// pause waits until the heap has room for a buffer of n bytes and its copies. If the budget is short, it first waits for
// the rest of the frame.
func (f *incomingFrame) pause(n int, short bool) error {
	began := time.Now()
	if short {
		if !f.held.Wait(f.cost()-f.reserved, f.stopped) {
			return errClosing
		}
		f.reserved = f.cost()
	}
	f.server.shared.Bytes.MakeRoom(n + exchange.CopyBytes(n))
	f.until.at = f.until.at.Add(time.Since(began))
	return f.setReadDeadline(f.until)
}

func unexpectedEOF(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}
