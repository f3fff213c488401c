package troupetest_test

import (
	"bytes"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

// A topic whose limit is far below the client's batch size loses nothing under load. A record above
// the limit is rejected alone, and so is one with an invalid timestamp.
func TestTopicWithSmallBatches(t *testing.T) {
	const records = 10_000
	c := troupetest.Start(t).Client(t)
	if _, err := c.CreateTopic(t.Context(), "t", 1, map[string]string{"max.message.bytes": "64KiB"}); err != nil {
		t.Fatal(err)
	}
	var rejected atomic.Int64
	for i := range records {
		r := &client.Record{Topic: "t", Value: fmt.Appendf(nil, "%0100d", i)}
		switch i {
		case records / 2:
			r.Value = bytes.Repeat([]byte("x"), 70<<10)
		case records / 3:
			r.Timestamp = time.Date(1969, 7, 20, 20, 17, 0, 0, time.UTC)
			if err := c.Produce(t.Context(), r, nil); !errors.Is(err, client.CodeInvalidBatch) {
				t.Errorf("a record from 1969: %v", err)
			}
			continue
		}
		if err := c.Produce(t.Context(), r, func(r *client.Record, err error) {
			if err != nil && rejected.Add(1) > 1 {
				t.Errorf("record %.20s: %v", r.Value, err)
			}
		}); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	listed, err := c.ListOffsets(t.Context(), "t", client.FromEnd())
	if err != nil || listed[0].Offset != records-2 || rejected.Load() != 1 {
		t.Errorf("%v records and %d refused, %v", listed, rejected.Load(), err)
	}
}
