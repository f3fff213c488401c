package console

import (
	"context"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/inprocess"
)

// conversation is the console's connection to the broker.
type conversation struct{ conn *inprocess.Conn }

func openConversation(ctx context.Context, t exchange.ConnConfig) (*conversation, error) {
	conn, err := inprocess.Open(ctx, t, &protocol.HelloRequest{Client: "console"})
	if err != nil {
		return nil, err
	}
	return &conversation{conn}, nil
}

func (c *conversation) request(ctx context.Context, req, resp protocol.Message) error {
	return c.conn.Request(ctx, req, resp)
}

// maxFetchTries limits the attempts to fetch from a partition that is not ready. One that has to
// download tiered records takes half a second for each.
const maxFetchTries = 20

// fetch reads from one partition, without waiting for new records. The result counts against the broker's
// budget until the next request.
func (c *conversation) fetch(ctx context.Context, wanted protocol.FetchPartition, maxBytes int32,
	form protocol.Form) (*protocol.FetchedPartition, error) {
	req := &protocol.FetchRequest{MaxBytes: maxBytes, Form: form, Partitions: []protocol.FetchPartition{wanted}}
	for try := 1; ; try++ {
		resp := new(protocol.FetchResponse)
		if err := c.conn.RequestAndHold(ctx, req, resp); err != nil {
			return nil, err
		}
		if p := &resp.Partitions[0]; p.Err == nil || p.Err.Code != protocol.CodeNotReady || try == maxFetchTries {
			return p, nil
		}
	}
}

func (c *conversation) close() {
	c.conn.Release()
	c.conn.Close()
}
