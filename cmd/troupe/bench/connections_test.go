package bench

import (
	"context"
	"errors"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

// TestConnections checks that every request is counted, that writes are spread over partitions, and
// that a broker's error is returned.
func TestConnections(t *testing.T) {
	b := troupetest.Start(t)
	c := b.Client(t)
	batch, err := BatchOf(NewPayload(100, true, 0), 1)
	if err != nil {
		t.Fatal(err)
	}
	for _, at := range []struct {
		protocol Protocol
		address  string
	}{{Protocols()[0], b.Addr()}, {Protocols()[1], b.KafkaAddr()}} {
		topic := "made-by-" + at.protocol.Name
		one, err := Connect(t.Context(), at.protocol, at.address, 1)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := one.Run(t.Context(), one.Create(topic, 6), 0); err != nil {
			t.Fatal(err)
		}
		if _, err := one.Run(t.Context(), one.Create(topic, 6), 0); err == nil {
			t.Errorf("%s: a topic is made twice", at.protocol.Name)
		}
		one.Close()
		all, err := Connect(t.Context(), at.protocol, at.address, 4)
		if err != nil {
			t.Fatal(err)
		}
		defer all.Close()
		pings, err := all.Run(t.Context(), all.Ping(), 10*time.Millisecond)
		if err != nil || pings.Requests < 4 || pings.PerSecond <= 0 || pings.Latency.P50 <= 0 {
			t.Errorf("%s: pings: %+v, %v", at.protocol.Name, pings, err)
		}
		writes, err := all.Run(t.Context(), all.Writes(topic, 6, batch), 0)
		if err != nil {
			t.Fatal(err)
		}
		after, err := c.ListOffsets(t.Context(), topic, client.FromEnd())
		if err != nil {
			t.Fatal(err)
		}
		written := int64(0)
		for p := range after {
			written += int64(after[p].HighWatermark)
			if after[p].HighWatermark == 0 {
				t.Errorf("%s: partition %d got nothing", at.protocol.Name, p)
			}
		}
		if written != writes.Requests {
			t.Errorf("%s: %d writes counted, %d are there", at.protocol.Name, writes.Requests, written)
		}
		if _, err := all.Run(t.Context(), all.Writes("absent", 1, batch), 0); err == nil {
			t.Errorf("%s: a topic that is not there takes writes", at.protocol.Name)
		}
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Connect(ended, Protocols()[0], b.Addr(), 1); !errors.Is(err, context.Canceled) {
		t.Errorf("interrupted: %v", err)
	}
}
