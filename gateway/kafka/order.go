package kafka

import (
	"sync"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// order lets replies leave in the order in which their requests came: clients match each with the oldest request that has none.
type order struct {
	send func(exchange.Reply)

	mu    sync.Mutex
	turns []*turn // of requests whose reply has not left, in the order they came
	muted bool    // a response was omitted, so the client would match later ones with the wrong requests
}

// turn is a request's place in the order.
type turn struct {
	reply exchange.Reply
	ready bool
	last  bool // the request gets no response although its client expects one
}

func noResponse() (protocol.Frame, []protocol.Code) { return nil, nil }

// next gives the request that comes now its place.
func (o *order) next(t *turn) {
	o.mu.Lock()
	o.turns = append(o.turns, t)
	o.mu.Unlock()
}

// ready takes the reply to a request, and sends all whose turn has come. They are sent under the lock, so that no two change places.
func (o *order) ready(t *turn, r exchange.Reply) {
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
	clear(o.turns[rest:]) // what was sent is not to be kept alive
	o.turns = o.turns[:rest]
}
