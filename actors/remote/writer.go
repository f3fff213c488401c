package remote

import (
	"bufio"
	"encoding/binary"
	"errors"
	"slices"
)

// queuedFrame is a frame that waits to be sent: the concatenation of its parts.
type queuedFrame struct {
	parts   [][]byte
	size    int
	release func() // may be nil
}

// recordBytes is the most that a TLS record holds.
const recordBytes = 16 << 10

// write is the link's writer. It sends all that is queued, and then waits until it is woken. It returns nil
// once the link has ended.
func (d *dialedLink) write(conn *secureConn) error {
	records := bufio.NewWriterSize(conn, recordBytes) // joins small parts; it keeps its first error for Flush
	var batch []queuedFrame
	for range d.wake {
		for more := true; more; clear(batch) {
			var owed bool
			if batch, owed = d.next(batch); owed {
				_, _ = records.WriteString(keepalive)
			}
			for _, f := range batch {
				if err := f.writeTo(records); err != nil {
					return err
				}
			}
			more = len(batch) > 0
		}
		if err := errors.Join(records.Flush(), conn.socket.flush()); err != nil {
			return err
		}
	}
	return nil
}

// writeTo writes a frame and releases its parts, of which w has copied what it still needs.
func (f queuedFrame) writeTo(w *bufio.Writer) error {
	_, err := w.Write(binary.BigEndian.AppendUint32(w.AvailableBuffer(), uint32(f.size)))
	for _, part := range f.parts {
		_, err = w.Write(part)
	}
	if f.release != nil {
		f.release()
	}
	return err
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

// oweKeepalive makes the writer send a keepalive.
func (d *dialedLink) oweKeepalive() {
	d.to.mu.Lock()
	defer d.to.mu.Unlock()
	if !d.ended {
		d.owed = true
		d.wakeWriter()
	}
}

// wakeWriter must be called with the peer's lock, and not after the link has ended.
func (d *dialedLink) wakeWriter() {
	select {
	case d.wake <- struct{}{}:
	default:
	}
}
