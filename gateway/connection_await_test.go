package gateway

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/exchange"
)

// configRecorder keeps the configuration of the newest connection.
type configRecorder struct {
	exchange.Protocol
	config exchange.ConnConfig
}

func (r *configRecorder) Begin(c exchange.ConnConfig) exchange.Conversation {
	r.config = c
	return r.Protocol.Begin(c)
}

func TestAwaitEndsWithGrantTimeoutOrDrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := serve(t, newFakeBroker(t), Limits{})
		recorder := &configRecorder{Protocol: s.portOf(s.listen(nil)).protocol}
		client, server := net.Pipe()
		defer client.Close()
		c := newConnection(s, server, s.portOf(Listener{Language: recorder}))
		if recorder.config.Await == nil {
			t.Fatal("requests cannot wait for memory")
		}
		const wait = 2500 * time.Millisecond
		check := func(cause string, done <-chan struct{}, timeout time.Duration) {
			start := time.Now()
			recorder.config.Await(done, timeout)
			if took := time.Since(start); took != wait {
				t.Errorf("%s: waited %v, want %v", cause, took, wait)
			}
		}
		check("timeout", nil, wait)
		granted := make(chan struct{})
		time.AfterFunc(wait, func() { close(granted) })
		check("grant", granted, time.Minute)
		time.AfterFunc(wait, c.drain)
		check("drain", nil, time.Minute)
	})
}
