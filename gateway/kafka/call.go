package kafka

import (
	"encoding/binary"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
)

// call is one request on its way to its reply.
type call struct {
	session     *Session
	api         *api // nil when the request could not be read
	version     int16
	correlation uint32
	client      string // what the client calls itself
	arrived     time.Time
	hold        *exchange.Hold // nil: the connection itself speaks
	reserved    int            // bytes of hold
	late        time.Duration  // for how long the reply is to be held back
	turn        turn
	frame       func() protocol.Frame // makes the answer
	request     kmsg.Request          // nil when it could not be read
	brief       bool                  // see exchange.Reply
	last        exchange.Part         // the partition that answered last, where that is known
	ends        error                 // what the connection ends with after this; only Take and what it calls touch it
	effects     exchange.Effects      // what the backlog counts the request as until it is answered
	waited      bool                  // Take has returned, perhaps, before the request is carried out
	// doubt is why the catalog could not be refreshed while the request waited for that, or nil.
	doubt error
	stamp partitions.TransactionNumber // of an EndTxn: see stampEndTxn

	mu     sync.Mutex
	errors []protocol.Code // that the reply tells of
}

// flexible tells whether the request has compact lengths and tagged fields.
func (c *call) flexible() bool { return c.version >= c.api.flexible }

// expect takes so many bytes more of the budget of all connections; false: there are none.
func (c *call) expect(bytes int) bool {
	there := c.hold.Try(bytes)
	if there && !c.waited { // the connection counts no more than Take has told it
		c.reserved += bytes
	}
	return there
}

// reply answers the request.
func (c *call) reply(r kmsg.Response) { c.send(func() protocol.Frame { return c.framed(r) }) }

// replyWith has the answer made when its frame is.
func (c *call) replyWith(make func() kmsg.Response) {
	c.send(func() protocol.Frame { return c.framed(make()) })
}

// framed encodes an answer.
func (c *call) framed(r kmsg.Response) protocol.Frame {
	frame := r.AppendTo(c.header())
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return protocol.Frame{frame}
}

// header begins a frame: room for its length, the correlation, and no tagged fields.
func (c *call) header() []byte {
	frame := binary.BigEndian.AppendUint32(make([]byte, 4, 128), c.correlation)
	if c.flexible() && c.api.key != keyApiVersions {
		frame = append(frame, 0)
	}
	return frame
}

// hangUp ends the connection once what came before is answered: clients come again by themselves, and Kafka has no better word for it. It is
// for handlers that Take has called and that have not returned yet.
func (c *call) hangUp(err error) {
	c.endWith(err)
	c.turn.last = true
	c.silence()
}

// endWith has the connection end after this request.
func (c *call) endWith(err error) {
	if c.waited {
		c.session.end(err)
		return
	}
	c.ends = err
}

// silence ends a request that gets no answer.
func (c *call) silence() { c.send(func() protocol.Frame { return nil }) }

func (c *call) send(frame func() protocol.Frame) {
	c.frame = frame
	r := exchange.Reply{Reserved: c.reserved, Arrived: c.arrived, Wait: c.late, Brief: c.brief, Hold: c.hold, Encode: c.encode, Request: c}
	if c.api != nil {
		r.API = c.api.label
	}
	c.session.order.ready(&c.turn, r)
	c.session.backlog.Finish(c.effects)
}

// encode makes the frame, and tells which errors are in it.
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

// mostSyncWait is more than any group's members may take to agree.
const mostSyncWait = time.Hour
