package rest

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strconv"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/tools/recordjson"
)

// start writes the response's header.
func (c *call) start(status int) {
	header := c.w.Header()
	if header["Content-Type"], c.started = []string{c.contentType}, true; c.contentType == eventsType {
		header.Set("Content-Type", eventsType+"; charset=utf-8") // some clients take text for Latin-1
		header.Set("Cache-Control", "no-store, no-transform")    // a proxy that compresses holds events back
		header.Set("X-Accel-Buffering", "no")                    // so does nginx
	}
	c.w.WriteHeader(status)
}

// write sends a part of the response's body. It fails if the client stops reading.
func (c *call) write(data []byte) error {
	for part := range slices.Chunk(data, smallBytes) {
		c.extendDeadline()
		stop := c.evictIfStalled()
		_, err := c.w.Write(part)
		if stop(); err != nil {
			return err
		}
	}
	return nil
}

// spill writes the buffered part of the response, if it exceeds n bytes.
func (c *call) spill(n int) error {
	if len(c.out) <= n {
		return nil
	}
	if !c.started {
		c.start(http.StatusOK)
	}
	err := c.write(c.out)
	if c.out = c.out[:0]; cap(c.out) > 2*n+idleBufferBytes {
		c.out = nil
	}
	return err
}

// appendRecord adds a record to the response, as a JSON object that starts with some more members. A large
// record is written in pieces, because JSON can take six times its size.
func (c *call) appendRecord(members string, rec *client.Record) (err error) {
	drain := func(out []byte) []byte {
		if c.out = out; err == nil {
			err = c.spill(smallBytes)
			return c.out
		}
		return out[:0]
	}
	c.out = drain(recordjson.AppendInPieces(c.out, members, rec, drain))
	return err
}

func (c *call) extendDeadline() {
	timeout := writeTimeout
	if c.stopping.Err() != nil {
		timeout = shortWriteTimeout
	}
	c.setWriteDeadline(time.Now().Add(timeout))
}

func (c *call) setWriteDeadline(t time.Time) {
	_ = http.NewResponseController(c.w).SetWriteDeadline(t) // if it fails, so does the write
}

// send writes a whole response.
func (c *call) send(status int, body []byte) error {
	c.w.Header()["Content-Length"] = []string{strconv.Itoa(len(body))}
	c.start(status)
	return c.write(body)
}

// reply sends a value as JSON.
func (c *call) reply(status int, value any) error {
	body, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return c.send(status, append(body, '\n'))
}

// fail sends an error, unless another response has begun.
func (c *call) fail(f *failure) {
	if c.contentType == eventsType {
		// Without a cursor, a client would take the stream for open, and reconnect at a later position.
		if c.started || f.retriable() && c.hasCursor() {
			c.failStream(f)
			return
		}
		c.contentType = jsonType
	}
	if c.started {
		return
	}
	if f.retriable() {
		c.w.Header().Set("Retry-After", strconv.Itoa(max(1, int((f.retryAfter+time.Second-1)/time.Second))))
	}
	// net/http would close the connection with a large body unread. Many clients read only after they have
	// sent all of it, and would see a reset instead of the error.
	discard := !c.bodyEnded && (c.r.ContentLength < 0 || c.r.ContentLength > smallBytes)
	if discard {
		c.w.Header().Set("Connection", "close")
		c.body.Shrink(0)
	}
	control := http.NewResponseController(c.w)
	if c.reply(f.status, f) == nil && discard && control.Flush() == nil &&
		control.SetReadDeadline(time.Now().Add(discardTimeout)) == nil {
		_, _ = io.CopyN(io.Discard, c.r.Body, maxDiscardBytes)
	}
}
