package client

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// A request carries the trace context of its call. A batch carries that of its first traced record.
func TestRequestsHaveTheTraceContextOfTheirCalls(t *testing.T) {
	type key struct{}
	of := func(trace string) context.Context {
		return context.WithValue(t.Context(), key{}, "00-"+trace+"2f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")
	}
	b := newFakeBroker("t", 1)
	c := b.client(t, WithLinger(time.Minute), WithTraceContext(func(ctx context.Context) string {
		traceparent, _ := ctx.Value(key{}).(string)
		return traceparent
	}))
	if err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte("none")}); err != nil {
		t.Fatal(err)
	}
	for _, ctx := range []context.Context{t.Context(), of("aaaa"), of("bbbb")} {
		if err := c.Produce(ctx, &Record{Topic: "t", Value: []byte("v")}, nil); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Ping(of("cccc")); err != nil {
		t.Fatal(err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if diff := cmp.Diff([]string{"Produce aaaa", "Ping cccc", "Ping cccc"}, b.traced); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
