package troupetest_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

// Only the records without a key fail, and the idempotent producer continues after them.
func TestCompactedTopicRejectsMissingKeys(t *testing.T) {
	t.Parallel()
	c := troupetest.Start(t).Client(t, client.WithLinger(time.Minute))
	if _, err := c.CreateTopic(t.Context(), "t", 1, map[string]string{"cleanup.policy": "compact"}); err != nil {
		t.Fatal(err)
	}
	key := []byte("k")
	for _, keys := range [][][]byte{{key, nil, {}, nil, key}, {nil}, {key}} {
		errs := make([]error, len(keys))
		for i, k := range keys {
			r := &client.Record{Topic: "t", Key: k, Value: []byte("v")}
			if err := c.Produce(t.Context(), r, func(_ *client.Record, err error) { errs[i] = err }); err != nil {
				t.Fatal(err)
			}
		}
		_ = c.Flush(t.Context()) // the callbacks have the errors
		for i, err := range errs {
			rejected := errors.Is(err, client.CodeInvalidBatch) && strings.Contains(err.Error(), "has no key")
			if keys[i] == nil && !rejected || keys[i] != nil && err != nil {
				t.Errorf("record %d of %q: %v", i, keys, err)
			}
		}
	}
	if listed, err := c.ListOffsets(t.Context(), "t", client.FromEnd()); err != nil || listed[0].Offset != 4 {
		t.Errorf("got %+v, %v; want 4 records", listed, err)
	}
}
