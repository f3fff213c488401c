package troupetest_test

import (
	"errors"
	"fmt"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
)

// A consumer and a producer keep working while their topic gets more partitions, which survive a
// restart.
func TestAddPartitions(t *testing.T) {
	broker := troupetest.Start(t, troupetest.WithTopic("events", 2))
	c := broker.Client(t)
	if err := c.Consume(t.Context(), "events", client.FromEnd()); err != nil {
		t.Fatal(err)
	}
	if have, err := c.AddPartitions(t.Context(), "events", 5); err != nil || have != 5 {
		t.Fatalf("%d partitions (%v)", have, err)
	}
	if have, err := c.AddPartitions(t.Context(), "events", 5); err != nil || have != 5 {
		t.Fatalf("asked again: %d partitions (%v)", have, err)
	}
	for _, wrong := range []int32{4, 0, 1 << 30} {
		if _, err := c.AddPartitions(t.Context(), "events", wrong); !errors.Is(err, protocol.CodeInvalidPartitions) {
			t.Errorf("%d partitions: %v", wrong, err)
		}
	}
	broker.Restart(t)
	writer := broker.Client(t)
	wanted := map[string]bool{}
	for n := range int32(5) {
		value := fmt.Sprint("to partition ", n)
		wanted[value] = true
		if err := writer.ProduceSync(t.Context(), (&client.Record{Topic: "events", Value: []byte(value)}).ToPartition(n)); err != nil {
			t.Fatal(err)
		}
	}
	for len(wanted) > 0 {
		fetches := c.Poll(t.Context())
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		for r := range fetches.Records() {
			if !wanted[string(r.Value)] || r.Offset != 0 {
				t.Errorf("%q at offset %d", r.Value, r.Offset)
			}
			delete(wanted, string(r.Value))
		}
	}
}
