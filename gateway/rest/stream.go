package rest

import (
	"encoding/json"
	"math"
	"net/http"
	"strings"
	"time"

	"troupe/gateway/client"
)

// commentInterval is the longest that a stream is silent, so that proxies keep it open.
const commentInterval = 15 * time.Second

// retryField makes a client reconnect after a second.
const retryField = "retry: 1000\n"

// stream sends records as server-sent events until the client leaves or the server stops. It fetches only
// after the last write has drained, so a slow client skips nothing and holds one group.
func (r *reader) stream() error {
	// The first fetch comes before the status, so that a cursor whose records are gone ends the reconnects.
	g, err := r.fetch(0)
	if err != nil {
		return err
	}
	r.start(http.StatusOK)
	r.out = append(r.out, retryField...)
	r.appendCursor()
	for b, flushed, readable := (backoff{}), time.Now(), r.Broker.Now().Elapsed; ; {
		if err := r.appendGroup(g); err != nil {
			return err
		}
		r.appendBlockedEvent(g)
		if len(r.out) == 0 && time.Since(flushed) >= commentInterval {
			r.appendComment(g.stalled)
		}
		if len(r.out) > 0 {
			if err := r.flush(); err != nil {
				return err
			}
			flushed = time.Now()
		}
		if now := r.Broker.Now().Elapsed; g.stalled == nil || len(g.partitions) > 0 {
			readable = now
		} else if now-readable > retryTimeout {
			return g.stalled // this broker may be cut off, so let the client try another
		}
		if g.stalled == nil || g.records > 0 {
			b.delay = 0
		} else if b.deadline = time.Now().Add(retryTimeout); !r.sleep(&b) {
			return nil
		}
		if r.session.Ended() {
			return nil
		}
		if g, err = r.fetch(commentInterval - time.Since(flushed)); err != nil {
			return err
		}
	}
}

func (r *reader) flush() error {
	if err := r.spill(0); err != nil {
		return err
	}
	return http.NewResponseController(r.w).Flush()
}

// appendGroup adds an event for each gap and each record. The last one has the cursor as its ID.
func (r *reader) appendGroup(g group) error {
	for i := range g.partitions {
		for _, skipped := range g.partitions[i].Gaps {
			r.out = gap{g.partitions[i].Partition, skipped}.appendTo(append(r.out, "event: gap\ndata: "...))
			r.out = append(r.out, "\n\n"...)
		}
	}
	if g.records == 0 {
		if r.advance(g) {
			r.appendCursor()
		}
		return nil
	}
	separator := "data: "
	err := r.each(g, math.MaxInt, func(rec *client.Record) error {
		r.out, separator = append(r.out, separator...), "\n\ndata: "
		return r.appendRecord("", rec) // JSON escapes line breaks
	})
	if err == nil {
		r.out = append(append(append(r.out, "\nid: "...), r.at.String()...), "\n\n"...)
	}
	return err
}

// appendCursor adds an event that has only the cursor. It has data, because some clients ignore the ID of
// an event without any.
func (r *reader) appendCursor() {
	at := r.at.String()
	r.out = append(r.out, "event: cursor\ndata: {\"cursor\":\""+at+"\"}\nid: "+at+"\n\n"...)
}

func (r *reader) appendComment(stalled error) {
	comment := ":"
	if stalled != nil {
		comment = ": waiting: " + strings.Join(strings.Fields(stalled.Error()), " ")
	}
	r.out = append(r.out, comment+"\n"...)
}

// failStream ends a stream with an error event. A temporary error at a cursor has the status 200 even at
// the start, because EventSource never reconnects after another.
func (c *call) failStream(f *failure) {
	event := retryField + "event: error\n"
	if !c.started {
		c.start(http.StatusOK)
		// Some clients take a first event without an ID for an empty ID, and would reconnect at another
		// position.
		if last, ok := parseCursor(c.lastEventID()); ok {
			event += "id: " + last.String() + "\n"
		}
	}
	data, _ := json.Marshal(f)                                    // cannot fail
	_ = c.write([]byte(event + "data: " + string(data) + "\n\n")) // fails only if the client has gone
}
