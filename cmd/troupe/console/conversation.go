package console

import (
	"context"
	"fmt"
	"sync"

	"troupe/gateway"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// conversation is an in-process client connection to the broker. It sends one request at a time.
type conversation struct {
	session *gateway.Session
	last    uint64              // the last correlation ID
	replies chan exchange.Reply // capacity 1, as there is one request at a time

	mu     sync.Mutex
	closed bool // replies are no longer awaited
}

// openConversation starts a session and performs the handshake.
func openConversation(ctx context.Context, t exchange.ConnConfig) (*conversation, error) {
	c := &conversation{replies: make(chan exchange.Reply, 1)}
	t.Send, t.Run = c.deliver, func(f func()) { go f() }
	c.session = gateway.Begin(t)
	if err := c.request(ctx, &protocol.HelloRequest{Client: "console"}, new(protocol.HelloResponse)); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// deliver passes a reply to the waiting request, or releases it if the conversation is closed.
func (c *conversation) deliver(r exchange.Reply) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		r.Done()
		return
	}
	c.replies <- r
}

// request sends req and decodes the response into resp. An error from the broker is a
// *protocol.Error. After any other error, such as a canceled context, the conversation is unusable.
func (c *conversation) request(ctx context.Context, req, resp protocol.Message) error {
	c.last++
	if _, err := c.session.Receive(protocol.EncodeRequest(c.last, req).Payload()); err != nil {
		c.close() // discards the rejection, which would block the next reply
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
		return body.Decode(resp)
	case <-ctx.Done():
		c.close()
		return ctx.Err()
	}
}

// maxFetchTries limits the attempts to fetch from a partition that is not ready. One that has to
// download tiered records takes half a second for each.
const maxFetchTries = 20

// fetch reads from one partition, without waiting for new records.
func (c *conversation) fetch(ctx context.Context, wanted protocol.FetchPartition, maxBytes int32,
	form protocol.Form) (*protocol.FetchedPartition, error) {
	req := &protocol.FetchRequest{MaxBytes: maxBytes, Form: form, Partitions: []protocol.FetchPartition{wanted}}
	for try := 1; ; try++ {
		resp := new(protocol.FetchResponse)
		if err := c.request(ctx, req, resp); err != nil {
			return nil, err
		}
		if p := &resp.Partitions[0]; p.Err == nil || p.Err.Code != protocol.CodeNotReady || try == maxFetchTries {
			return p, nil
		}
	}
}

// close ends the session and discards any pending reply. It may be called repeatedly.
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
