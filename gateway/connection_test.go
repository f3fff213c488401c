package gateway

import (
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/protocol"
)

// The deadline of a frame that arrived in pieces does not close the connection later: idle time
// counts from the newest request.
func TestIdleTimeBeginsWithTheNewestRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, dial := serve(t, newFakeBroker(t), Limits{FrameTime: time.Second, IdleTime: time.Minute})
		l := dial().hello()
		ping := wire(protocol.EncodeRequest(correlation(2, protocol.APIPing), &protocol.PingRequest{}))
		var sent time.Time
		for range 3 {
			for _, part := range [][]byte{ping[:5], ping[5:]} {
				if _, err := l.conn.Write(part); err != nil {
					t.Fatal(err)
				}
				<-time.After(time.Millisecond)
			}
			sent = time.Now().Add(-time.Millisecond)
			if _, a := l.receive(); a.err != nil {
				t.Fatalf("a ping in two pieces: %v", a.err)
			}
			<-time.After(50 * time.Second)
		}
		if _, a := l.receive(); codeOf(a.err) != protocol.CodeTimedOut || a.err.Details.Limit != "idle_ms" {
			t.Errorf("got %v", a.err)
		}
		if idle := time.Since(sent); idle != time.Minute {
			t.Errorf("let go after %v without a request, want a minute", idle)
		}
		l.ends()
	})
}
