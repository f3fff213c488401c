package kafka

import (
	"sync"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// replyOrder sends replies in the order of their requests, because clients match each response with
// their oldest outstanding request.
type replyOrder struct {
	send func(exchange.Reply)

	mu    sync.Mutex
	turns []*turn // of the requests whose reply has not been sent, in order of arrival
	muted bool    // a response was omitted, so the client would match later ones with the wrong requests
}

// turn is a request's place in the order.
type turn struct {
	reply exchange.Reply
	ready bool
	last  bool // the request gets no response although its client expects one
}

func noResponse() (protocol.Frame, []protocol.Code) { return nil, nil }

// next appends a new request's turn.
func (o *replyOrder) next(t *turn) {
	o.mu.Lock()
	o.turns = append(o.turns, t)
	o.mu.Unlock()
}

// ready records a request's reply, and sends all replies that are next in order. It sends them
// under the lock, so that they cannot be reordered.
func (o *replyOrder) ready(t *turn, r exchange.Reply) {
	o.mu.Lock()
	defer o.mu.Unlock()
	t.reply, t.ready = r, true
	n := 0
	for ; n < len(o.turns) && o.turns[n].ready; n++ {
		reply := o.turns[n].reply
		o.muted = o.muted || o.turns[n].last
		if o.muted {
			reply.Encode = noResponse
		}
		o.send(reply)
	}
	rest := copy(o.turns, o.turns[n:])
	clear(o.turns[rest:]) // let sent replies be collected
	o.turns = o.turns[:rest]
}
