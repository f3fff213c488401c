package client

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/protocol"

	"github.com/google/go-cmp/cmp"
)

// However a connection ends, its pending requests have an unknown outcome, and later ones are not
// sent.
func TestEndOfAConnection(t *testing.T) {
	for _, why := range []error{
		errors.New("reset"),
		fmt.Errorf("the ping was not sent: %w", errNotSent),
		fmt.Errorf("the ping: %w: %w", protocol.NewError(protocol.CodeThrottled, "too many connections"), errNotSent),
		fmt.Errorf("the ping: %w", errLost),
		ErrClosed,
	} {
		withFakeClock(t, func(t *testing.T) {
			b := newFakeBroker("t", 1)
			b.fault = func(int, *protocol.ProduceRequest) fault { return fault{silent: true} }
			c := b.client(t)
			conn, err := c.cluster.connect(t.Context(), forProduce, "")
			if err != nil {
				t.Fatal(err)
			}
			send := func() <-chan error {
				done := make(chan error, 2)
				conn.send(&protocol.ProduceRequest{Topic: "t", Partitions: make([]protocol.ProducePartition, 1)}, new(protocol.ProduceResponse),
					func(err error) { done <- err })
				return done
			}
			sent := send()
			synctest.Wait()
			conn.end(why)
			late := send()
			synctest.Wait()
			if err := <-sent; !errors.Is(err, errLost) || errors.Is(err, errNotSent) || retryIfNotDone(err) || !mayHaveHappened(err) {
				t.Errorf("sent, and the connection ended for %q: %v", why, err)
			}
			if err := <-late; !errors.Is(err, errNotSent) || errors.Is(err, errLost) || !retryIfNotDone(err) || mayHaveHappened(err) {
				t.Errorf("sent after the end for %q: %v", why, err)
			}
			if len(sent)+len(late) != 0 {
				t.Error("a request was answered twice")
			}
		})
	}
}

// A leader appends, hangs and accepts no new connection. That the ping was not sent says nothing
// about the record.
func TestRecordIsNotWrittenTwiceWhenItsLeaderHangs(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeCluster("t", 1, 2)
		b.fault = func(n int, _ *protocol.ProduceRequest) fault {
			if n > 1 {
				return fault{}
			}
			b.nodes["fake:1"].down = true
			return fault{held: make(chan struct{})}
		}
		b.updateNode(2, func(n *fakeNode) { n.forwards = true })
		c := b.client(t, WithBroker("fake:2", "fake:1"), WithAcks(protocol.AcksLeader))
		err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte("once")})
		if !errors.Is(err, ErrOutcomeUnknown) {
			t.Errorf("appended and not answered: %v", err)
		}
		if d := cmp.Diff([]string{"once"}, b.values(t, "t", 0)); d != "" {
			t.Error(d)
		}
	})
}

// A broker that stops reading delays no record beyond the delivery timeout. Unsent records are
// definitely not appended.
func TestDeliveryTimeoutWhileTheSocketIsFull(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		c := b.client(t, WithDeliveryTimeout(time.Second), WithBatchBytes(1))
		allDelivered(t, produceEach(t, c, 1), 1)
		b.stopReading(t)
		start := time.Now()
		var results []error
		for i := range 4 { // the first is read and gets no response, the second is being written, and two are queued
			if err := c.Produce(t.Context(), &Record{Topic: "t", Value: []byte(value(i))}, func(_ *Record, err error) {
				if took := time.Since(start); took != time.Second {
					t.Errorf("record %d was settled after %v", i, took)
				}
				results = append(results, err)
			}); err != nil {
				t.Fatal(err)
			}
		}
		if err := c.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		for i, err := range results {
			if !errors.Is(err, ErrDeliveryTimeout) || errors.Is(err, ErrOutcomeUnknown) != (i < 2) {
				t.Errorf("record %d: %v", i, err)
			}
		}
	})
}

// Every call returns when its context is done, even if the connection is blocked.
func TestContextsWhileTheSocketIsFull(t *testing.T) {
	record := func() *Record { return &Record{Topic: "t", Value: []byte("v")} }
	for name, call := range map[string]func(context.Context, *Client) error{
		"ping": func(ctx context.Context, c *Client) error { _, err := c.Ping(ctx); return err },
		"create": func(ctx context.Context, c *Client) error {
			_, err := c.CreateTopic(ctx, "other", 1, nil)
			return err
		},
		"list offsets": func(ctx context.Context, c *Client) error {
			_, err := c.ListOffsets(ctx, "t", FromEnd())
			return err
		},
		"consume":        func(ctx context.Context, c *Client) error { return c.Consume(ctx, "t", FromStart()) },
		"produce":        func(ctx context.Context, c *Client) error { return c.ProduceSync(ctx, record()) },
		"produce expect": func(ctx context.Context, c *Client) error { return c.ProduceExpect(ctx, "t", 0, 1, record()) },
		"flush": func(ctx context.Context, c *Client) error {
			if err := c.Produce(ctx, record(), nil); err != nil {
				return err
			}
			return c.Flush(ctx)
		},
	} {
		withFakeClock(t, func(t *testing.T) {
			b := newFakeBroker("t", 1)
			c := b.client(t)
			allDelivered(t, produceEach(t, c, 1), 1)
			b.stopReading(t)
			for range 4 { // fills the connections
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				start := time.Now()
				if err := call(ctx, c); err == nil {
					t.Errorf("%s: no error", name)
				}
				if took := time.Since(start); took != time.Second {
					t.Errorf("%s returned after %v, its context ended after a second", name, took)
				}
			}
		})
	}
}

// A broker at its connection limit says when to retry. Every call retries until it times out.
func TestClientThatIsTurnedAwayComesBack(t *testing.T) {
	for name, call := range map[string]func(context.Context, *Client) error{
		"ping":    func(ctx context.Context, c *Client) error { _, err := c.Ping(ctx); return err },
		"consume": func(ctx context.Context, c *Client) error { return c.Consume(ctx, "t", FromStart()) },
		"produce": func(ctx context.Context, c *Client) error { return c.ProduceSync(ctx, &Record{Topic: "t"}) },
		"create":  func(ctx context.Context, c *Client) error { _, err := c.CreateTopic(ctx, "u", 1, nil); return err },
	} {
		withFakeClock(t, func(t *testing.T) {
			b := newFakeBroker("t", 1)
			b.full = true
			c := b.client(t, WithRequestTimeout(10*time.Second))
			start := time.Now()
			if err := call(t.Context(), c); !errors.Is(err, protocol.CodeThrottled) || time.Since(start) < 8*time.Second {
				t.Errorf("%s: %v after %v", name, err, time.Since(start))
			}
			time.AfterFunc(3*time.Second, func() {
				b.mu.Lock()
				defer b.mu.Unlock()
				b.full = false
			})
			if err := call(t.Context(), c); err != nil {
				t.Errorf("%s, three seconds before there was room: %v", name, err)
			}
		})
	}
}

// A read-only request has no unknown outcome, even if its response is lost. A record whose topic
// lookup failed is not written.
func TestLookingLeavesNothingUnknown(t *testing.T) {
	for name, call := range map[string]func(context.Context, *Client) error{
		"produce":      func(ctx context.Context, c *Client) error { return c.ProduceSync(ctx, &Record{Topic: "t"}) },
		"list offsets": func(ctx context.Context, c *Client) error { _, err := c.ListOffsets(ctx, "t", FromEnd()); return err },
		"list topics":  func(ctx context.Context, c *Client) error { _, err := c.ListTopics(ctx); return err },
	} {
		withFakeClock(t, func(t *testing.T) {
			b := newFakeBroker("t", 1)
			b.stopReading(t)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if err := call(ctx, b.client(t)); !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrOutcomeUnknown) {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

// A batch whose producer ID request got no response counts as not sent.
func TestLostProducerIDIsNoUnknownOutcome(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		c := b.client(t)
		if _, err := c.ListOffsets(t.Context(), "t", FromEnd()); err != nil {
			t.Fatal(err)
		}
		b.stopReading(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		err := c.ProduceExpect(ctx, "t", 0, 0, &Record{Value: []byte("v")})
		if err == nil || errors.Is(err, ErrOutcomeUnknown) || !errors.Is(err, ErrDeliveryTimeout) {
			t.Errorf("%v", err)
		}
	})
}
