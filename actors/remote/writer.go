package remote

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
)

// queuedFrame is a frame that waits to be sent: the concatenation of its parts.
type queuedFrame struct {
	parts   [][]byte
	size    int
	release func() // may be nil
	// eager lets the caller write the frame itself, if the connection is idle. That saves waking a
	// goroutine, and suits callers that have merged what they can.
	eager bool
}

// maxEagerBytes is the largest frame that its caller writes. It fits into the socket's empty buffer, so
// the caller never waits.
const maxEagerBytes = writeBufferBytes / 4

// recordBytes is the most that a TLS record holds.
const recordBytes = 16 << 10

// frameWriter writes frames to a connection.
type frameWriter struct {
	records *bufio.Writer // joins small parts. It keeps the first error, for Flush.
	socket  *socket
}

func newFrameWriter(c *secureConn) frameWriter {
	return frameWriter{records: bufio.NewWriterSize(c.ReadWriter, recordBytes), socket: c.socket}
}

// add writes a frame, of which the end may stay in the buffers, and releases its parts.
func (w frameWriter) add(f queuedFrame) error {
	_, err := w.records.Write(binary.BigEndian.AppendUint32(w.records.AvailableBuffer(), uint32(f.size)))
	for _, part := range f.parts {
		_, err = w.records.Write(part)
	}
	if f.release != nil {
		f.release()
	}
	return err
}

func (w frameWriter) flush() error {
	if err := w.records.Flush(); err != nil {
		return err
	}
	return w.socket.flush()
}

// writeEagerly writes a frame on its caller's goroutine, which has set d.writing. It leaves whatever the
// kernel does not take, and any error, to the link's writer.
func (d *dialedLink) writeEagerly(f queuedFrame) {
	done := d.writer.add(f) == nil && d.writer.records.Flush() == nil && d.writer.socket.tryFlush()
	if !done || !d.rest() {
		d.wake <- struct{}{}
	}
}

// write is the link's writer. It sends all that is queued, and then waits until it is woken.
func (d *dialedLink) write(ctx context.Context) {
	var batch []queuedFrame
	for {
		var err error
		for more := true; more && err == nil; clear(batch) {
			var owed bool
			if batch, owed = d.next(batch); owed {
				_, err = d.writer.records.WriteString(keepalive)
			}
			for _, f := range batch {
				err = d.writer.add(f)
			}
			more = len(batch) > 0
		}
		if err == nil {
			err = d.writer.flush()
		}
		if err != nil {
			d.end(fmt.Errorf("%w: %w", errBroken, err))
		}
		if ctx.Err() != nil {
			return
		}
		if d.rest() {
			<-d.wake
		}
	}
}

// next gives back the budget of the frames that were written, and replaces them with the oldest that wait:
// about a buffer full, so that the budget returns steadily. owed is whether a keepalive is due.
func (d *dialedLink) next(written []queuedFrame) (batch []queuedFrame, owed bool) {
	d.to.mu.Lock()
	defer d.to.mu.Unlock()
	d.bytes -= d.taken
	n := 0
	for d.taken = 0; n < len(d.waiting) && d.taken < writeBufferBytes; n++ {
		d.taken += charge(d.waiting[n].size)
	}
	batch = append(written[:0], d.waiting[:n]...)
	if n == len(d.waiting) {
		d.waiting = slices.Delete(d.waiting, 0, n) // keeps the array
	} else {
		clear(d.waiting[:n])
		d.waiting = d.waiting[n:]
	}
	owed, d.owed = d.owed, false
	return batch, owed
}

// rest ends the caller's turn to write, unless there is more to do.
func (d *dialedLink) rest() bool {
	d.to.mu.Lock()
	defer d.to.mu.Unlock()
	d.writing = len(d.waiting) > 0 || d.owed || d.ended
	return !d.writing
}

// oweKeepalive makes the writer send a keepalive.
func (d *dialedLink) oweKeepalive() {
	d.to.mu.Lock()
	defer d.to.mu.Unlock()
	d.owed = true
	d.wakeWriterLocked()
}

// wakeWriterLocked gives the turn to the writer, unless someone has it. The caller holds the peer's lock.
func (d *dialedLink) wakeWriterLocked() {
	if !d.writing {
		d.writing = true
		d.wake <- struct{}{}
	}
}
