package gateway

import (
	"net"
	"slices"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// sending is the part of a connection that sends replies. No goroutine waits for replies: queue
// starts a sender if none is running. Brief replies go to the server's replySenders. The connection
// gets its own goroutine for other replies (replyWriters), and while the socket's buffer is full.
//
// Invariants: replies is empty unless busy. One goroutine at a time sends, so replies keep their
// order.
type sending struct {
	direct *directWriter // if nil, every write may block

	// Guarded by connection.mu:
	replies []exchange.Reply // not yet taken for sending; never more than requests
	busy    bool             // a goroutine sends, or will

	// writeBy is the socket's write deadline, or zero. Only the writing goroutine touches it.
	writeBy time.Time

	batch []exchange.Reply // being sent; only the sending goroutine touches it
}

// queue takes a reply from the session. It never blocks: there is at most one reply for each request that was read.
func (c *connection) queue(r exchange.Reply) {
	r.Ready = time.Now()
	if r.Wait > 0 {
		r.Wait = jitter(r.Wait)
	}
	c.mu.Lock()
	c.replies = append(c.replies, r)
	idle := !c.busy
	c.busy = true
	c.mu.Unlock()
	switch {
	case !idle:
	case c.isBrief(&r):
		c.server.senders.add(c)
	default:
		c.server.writers.start(c)
	}
}

// isBrief reports whether a reply can be sent without waiting.
func (c *connection) isBrief(r *exchange.Reply) bool {
	return r.Brief && r.Wait == 0 && c.direct != nil && c.secure == nil
}

func (c *connection) areBrief(replies []exchange.Reply) bool {
	for i := range replies {
		if !c.isBrief(&replies[i]) {
			return false
		}
	}
	return true
}

// sendBrief sends the queued replies, and reports whether more have come since. It never waits: where it would have to, it starts a goroutine for the
// connection and returns false.
func (c *connection) sendBrief() (more bool) {
	c.mu.Lock()
	if c.broken || !c.areBrief(c.replies) {
		c.mu.Unlock()
		go c.write()
		return false
	}
	c.batch, c.replies = c.replies, c.batch
	c.mu.Unlock()
	if !c.writeBy.IsZero() { // an old deadline that has passed would fail this write
		c.writeBy = time.Time{}
		_ = c.conn.SetWriteDeadline(time.Time{}) // the write itself reports a broken socket
	}
	rest, err := c.direct.write(c.encode(c.batch))
	switch {
	case err != nil:
		c.markBroken(err)
	case len(rest) > 0:
		go c.resumeWrite(rest)
		return false
	}
	c.release(c.batch)
	return c.finishBatch()
}

// encode joins the frames of brief replies.
func (c *connection) encode(replies []exchange.Reply) (all []byte) {
	now := time.Now()
	for i := range replies {
		frame, errors := replies[i].Encode()
		c.meterReply(&replies[i], now, frame.Len(), errors)
		for _, part := range frame {
			if all == nil {
				all = slices.Clip(part) // usually the only part
			} else {
				all = append(all, part...)
			}
		}
	}
	return all
}

// finishBatch ends a batch, and reports whether its sender has more to send. If not, the next reply
// starts another sender.
func (c *connection) finishBatch() bool {
	clear(c.batch) // so that their memory can be freed
	c.batch = c.batch[:0]
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.replies) == 0 {
		c.busy = false
		c.changed.Broadcast()
	}
	return c.busy
}

// write sends replies until none is left. It blocks while the client does not read.
func (c *connection) write() {
	for more := true; more; more = c.finishBatch() {
		c.mu.Lock()
		c.batch, c.replies = c.replies, c.batch
		c.mu.Unlock()
		for rest := c.batch; len(rest) > 0; {
			n := c.send(rest)
			c.release(rest[:n])
			rest = rest[n:]
		}
	}
}

// resumeWrite writes the rest of the current batch's frames, and continues as write does.
func (c *connection) resumeWrite(rest []byte) {
	c.writeBuffers(net.Buffers{rest})
	c.release(c.batch)
	if c.finishBatch() {
		c.write()
	}
}

// writeBytes bounds how many bytes of replies are encoded and written at once. One reply is always written, however large.
const writeBytes = 1 << 20

// send writes the first replies, in one system call if possible, and returns how many it has
// handled. If the connection is broken, it drops all of them.
func (c *connection) send(replies []exchange.Reply) (n int) {
	if c.isBroken() {
		for i := range replies {
			c.meterReply(&replies[i], time.Now(), 0, nil)
		}
		return len(replies)
	}
	if wait := replies[0].Wait; wait > 0 {
		select {
		case <-time.After(wait):
		case <-c.stopped:
		}
	}
	var buffers net.Buffers
	for size := 0; n < len(replies) && size < writeBytes && (n == 0 || replies[n].Wait == 0); n++ {
		frame, errors := replies[n].Encode()
		c.meterReply(&replies[n], time.Now(), frame.Len(), errors)
		size += frame.Len()
		if n == 0 && len(frame) >= manyParts {
			buffers = net.Buffers(frame) // the list of a fetch's batches is costly to copy
		} else {
			buffers = append(buffers, frame...)
		}
	}
	c.writeBuffers(buffers)
	return n
}

// writeBuffers writes buffers. It blocks while the client does not read.
func (c *connection) writeBuffers(buffers net.Buffers) {
	var err error
	if c.secure != nil {
		err = c.secure.writeAll(buffers)
	} else {
		err = (*socketWriter)(c).writeAll(buffers)
	}
	if err != nil {
		c.markBroken(err)
	}
}

// markBroken ends a connection after a failed write.
func (c *connection) markBroken(err error) {
	c.server.log.Debug("cannot write response to client", "client", c.conn.RemoteAddr().String(), "error", err)
	c.change(func() { c.broken = true })
	_ = c.conn.SetReadDeadline(time.Now()) // wakes the reader, which must end, too
}

// meterReply reports a completed request to the meter and to its trace.
func (c *connection) meterReply(r *exchange.Reply, now time.Time, bytes int, errors []protocol.Code) {
	if r.Trace != nil {
		r.Trace.Errors = errors
	}
	c.port.meter.Answered(Answered{API: r.API, Took: now.Sub(r.Arrived), Bytes: bytes, Errors: errors})
}

// release frees what requests have held, once their replies are written or dropped.
func (c *connection) release(replies []exchange.Reply) {
	c.logSlow(replies)
	c.emitSpans(replies)
	bytes := 0
	for i := range replies {
		bytes += replies[i].Reserved
		if hold := replies[i].Hold; hold != nil {
			hold.RecycleBatches() // the socket has copied them
		}
		replies[i].Done()
	}
	c.mu.Lock()
	c.requests -= len(replies)
	c.bytes -= bytes
	c.mu.Unlock()
	c.changed.Broadcast()
}

func (c *connection) isBroken() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.broken
}

// awaitReplies waits until the reply to every request is written or dropped. The reader calls it
// when it has stopped reading.
func (c *connection) awaitReplies() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.requests > 0 || c.busy {
		c.changed.Wait()
	}
}
