package console

import (
	"context"
	"fmt"
	"sync"

	"troupe/gateway"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// conversation asks the broker as any client does, one request after the other, without a socket in between.
type conversation struct {
	session *gateway.Session
	last    uint64              // correlation
	replies chan exchange.Reply // capacity 1, as there is one request at a time

	mu     sync.Mutex
	closed bool // nobody waits for a reply any more
}

// converse greets the broker.
func converse(ctx context.Context, t exchange.ConnConfig) (*conversation, error) {
	c := &conversation{replies: make(chan exchange.Reply, 1)}
	t.Send, t.Run = c.take, func(f func()) { go f() }
	c.session = gateway.Begin(t)
	if err := c.ask(ctx, &protocol.HelloRequest{Client: "console"}, new(protocol.HelloResponse)); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// take keeps a reply while somebody waits for it.
func (c *conversation) take(r exchange.Reply) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		r.Done()
		return
	}
	c.replies <- r
}

// ask sends a request and decodes its answer into answer. A refusal is a *protocol.Error. After any other error, such as that of a page that
// was closed, the conversation is over.
func (c *conversation) ask(ctx context.Context, request, answer protocol.Message) error {
	c.last++
	if _, err := c.session.Receive(protocol.EncodeRequest(c.last, request).Payload()); err != nil {
		return fmt.Errorf("cannot send request to the broker: %w", err)
	}
	select {
	case r := <-c.replies:
		defer r.Done()
		header, body, err := protocol.ParseResponse(r.Frame().Payload())
		switch {
		case err != nil:
			return fmt.Errorf("cannot read the broker's response: %w", err)
		case header.Err != nil:
			return header.Err
		}
		return body.Decode(answer)
	case <-ctx.Done():
		c.close()
		return ctx.Err()
	}
}

// close gives up every wait. It may be called repeatedly.
func (c *conversation) close() {
	c.session.Close()
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	select {
	case r := <-c.replies:
		r.Done()
	default:
	}
}
