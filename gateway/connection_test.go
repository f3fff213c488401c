package gateway

import (
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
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

// staleBroker returns a broker with topic a, which learns of topic b only from a refresh.
func staleBroker(t testing.TB) *fakeBroker {
	b := newFakeBroker(t, topic("a", 1))
	b.apply(catalog.Raise{Level: catalog.NewestLevel})
	later := topic("b", 2)
	later.Placements, later.At = catalog.PlaceOn(2, testNode), testStart
	b.unapplied = []catalog.Command{later}
	return b
}

// asyncBroker completes refreshes and requests on other goroutines.
type asyncBroker struct{ *fakeBroker }

func (b asyncBroker) Refresh(done func(error)) { go b.fakeBroker.Refresh(done) }

// On a connection, waiting requests run concurrently with the reader, and each partition's batches
// keep their order.
func TestBacklogOfAConnection(t *testing.T) {
	b := staleBroker(t)
	_, dial := serve(t, asyncBroker{b}, Limits{})
	l := dial().hello()
	const rounds = 100
	kinds := []protocol.Message{
		produceTo("b", 0, batchOf(t, "v", 1, testStart)), fetchOf("a", 0, 0),
		produceTo("none", 0, batchOf(t, "v", 1, testStart)), fetchOf("none", 0, 0),
	}
	sent := make([]uint64, rounds*len(kinds))
	for i := range sent {
		sent[i] = correlation(uint64(i+100), kinds[i%len(kinds)].API())
	}
	got := map[uint64]decodedReply{}
	go func() {
		for i, n := range sent {
			if _, err := l.conn.Write(wire(protocol.EncodeRequest(n, kinds[i%len(kinds)]))); err != nil {
				t.Errorf("send: %v", err)
			}
		}
	}()
	for range sent {
		n, a := l.receive()
		got[n] = a
	}
	for i := range rounds {
		if p := as[*protocol.ProduceResponse](t, got[sent[4*i]]).Partitions[0]; p.Err != nil || p.BaseOffset != id.Offset(i) {
			t.Fatalf("produce %d: %+v", i, p)
		}
		if e := got[sent[4*i+2]].err; codeOf(e) != protocol.CodeUnknownTopic {
			t.Fatalf("no topic: %v", e)
		}
	}
}
