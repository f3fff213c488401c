package kafka

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/gateway/internal/quota"
	"troupe/gateway/protocol"
	"troupe/partitions"
)

// call is one request until it gets its reply.
type call struct {
	session     *Session
	api         *api // nil if the request could not be parsed
	version     int16
	correlation uint32
	client      string // the client ID
	arrived     time.Time
	hold        *exchange.Hold // nil if the connection itself created the call
	reserved    int            // bytes of hold
	delay       time.Duration  // how long the reply is delayed
	turn        turn
	frame       func() protocol.Frame // encodes the response
	request     kmsg.Request          // nil if it could not be decoded
	brief       bool                  // see exchange.Reply
	last        exchange.Part         // the partition that completed last, if known
	closeErr    error                 // closes the connection after this request; only Take and its callees touch it
	effects     exchange.Effects      // what the backlog counts the request as until its reply
	waited      bool                  // Take may have returned before the request is executed
	// staleErr is the error of the catalog refresh that the request waited for, or nil.
	staleErr error
	stamp    partitions.TransactionNumber // of an EndTxn: see stampEndTxn
	quota    *quota.Request               // nil if no quota applies

	errorTracked bool // see trackError

	mu     sync.Mutex
	errors []protocol.Code // in the response, for the meter
}

// flexible reports whether the request has compact lengths and tagged fields.
func (c *call) flexible() bool { return c.version >= c.api.flexible }

// reply sends the response.
func (c *call) reply(r kmsg.Response) { c.send(func() protocol.Frame { return c.framed(r) }) }

// replyWith sends a response that is built when it is encoded.
func (c *call) replyWith(build func() kmsg.Response) {
	c.send(func() protocol.Frame { return c.framed(build()) })
}

var errStringTooLong = errors.New("the response has a string of more than 32,767 bytes, which the protocol cannot encode")

// framed encodes a response. If that is impossible, it closes the connection.
func (c *call) framed(r kmsg.Response) protocol.Frame {
	c.setThrottle(r)
	c.trackError(firstError(r))
	frame := r.AppendTo(c.header())
	if frame == nil {
		c.session.end(errStringTooLong)
		return nil
	}
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return protocol.Frame{frame}
}

// header begins a frame: space for its length, the correlation ID, and no tagged fields.
func (c *call) header() []byte {
	frame := binary.BigEndian.AppendUint32(make([]byte, 4, 128), c.correlation)
	if c.flexible() && c.api.key != keyApiVersions {
		frame = append(frame, 0)
	}
	return frame
}

// hangUp omits the response, and closes the connection once the earlier responses are written. It
// is for failures that Kafka has no error code for: clients reconnect by themselves. Unless the
// request has waited in the backlog, it must be called before Take returns.
func (c *call) hangUp(err error) {
	c.closeAfter(err)
	c.turn.last = true
	c.omitResponse()
}

// closeAfter closes the connection after this request.
func (c *call) closeAfter(err error) {
	if c.waited {
		c.session.end(err)
		return
	}
	c.closeErr = err
}

// omitResponse completes a request without a response.
func (c *call) omitResponse() { c.send(func() protocol.Frame { return nil }) }

func (c *call) send(frame func() protocol.Frame) {
	c.frame = frame
	r := exchange.Reply{Reserved: c.reserved, Arrived: c.arrived, Wait: c.delay, Brief: c.brief, Hold: c.hold, Encode: c.encode, Request: c}
	if c.api != nil {
		r.API = c.api.label
	}
	c.session.order.ready(&c.turn, r)
	c.session.backlog.Finish(c.effects)
}

// encode builds the frame, and returns the error codes in it.
func (c *call) encode() (protocol.Frame, []protocol.Code) {
	frame := c.frame()
	c.mu.Lock()
	defer c.mu.Unlock()
	return frame, c.errors
}

// Describe implements exchange.Describer.
func (c *call) Describe() exchange.Description {
	d := exchange.Description{Taken: c.last.Taken}
	if c.last.Topic != "" {
		d.About = fmt.Sprintf("topic %q partition %d", c.last.Topic, c.last.Number)
	}
	if c.request != nil && c.api.describe != nil {
		c.api.describe(&d, c.request)
	}
	return d
}

// maxSyncWait exceeds the time that any group may take to rebalance.
const maxSyncWait = time.Hour
