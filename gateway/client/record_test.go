package client

import (
	"errors"
	"math"
	"slices"
	"testing"
	"time"

	"troupe/gateway/protocol"

	"github.com/google/go-cmp/cmp"
)

// A broker can be configured with a lower header limit. The client uses the one from Hello.
func TestFewerHeadersThanARecordMayHave(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		b.limits.RecordHeaders = 3
		c := b.client(t)
		allDelivered(t, produceEach(t, c, 1), 1)
		for headers, want := range map[int]error{3: nil, 4: protocol.CodeBatchTooLarge} {
			err := c.Produce(t.Context(), &Record{Topic: "t", Headers: make([]Header, headers)}, nil)
			if !errors.Is(err, want) {
				t.Errorf("%d headers: %v", headers, err)
			}
		}
	})
}

// An invalid record is rejected by the call that produced it. Its neighbours are delivered.
func TestRecordIsRefusedAlone(t *testing.T) {
	for name, c := range map[string]struct {
		odd  Record
		code protocol.Code // 0 if the record is valid
	}{
		"1969":              {Record{Timestamp: time.Date(1969, 7, 20, 20, 17, 0, 0, time.UTC)}, protocol.CodeInvalidBatch},
		"year 1":            {Record{Timestamp: time.Time{}.Add(time.Hour)}, protocol.CodeInvalidBatch},
		"beyond the range":  {Record{Timestamp: time.Unix(time.Now().UnixNano(), 0)}, protocol.CodeInvalidBatch},
		"none":              {Record{Timestamp: time.UnixMilli(-1)}, 0},
		"1970":              {Record{Timestamp: time.UnixMilli(0)}, 0},
		"the last":          {Record{Timestamp: time.UnixMilli(math.MaxInt64 - 1)}, 0},
		"one after":         {Record{Timestamp: time.UnixMilli(math.MaxInt64)}, protocol.CodeInvalidBatch},
		"many headers":      {Record{Headers: make([]Header, MaxHeaders)}, 0},
		"too many headers":  {Record{Headers: make([]Header, MaxHeaders+1)}, protocol.CodeBatchTooLarge},
		"above the buffer":  {Record{Key: make([]byte, 70<<20)}, protocol.CodeBatchTooLarge},
		"time and no value": {Record{Timestamp: time.UnixMilli(1)}, 0},
	} {
		withFakeClock(t, func(t *testing.T) {
			b := newFakeBroker("t", 1)
			client := b.client(t)
			odd := c.odd
			odd.Topic, odd.Value = "t", []byte("odd")
			records := []*Record{{Topic: "t", Value: []byte("a"), Timestamp: time.UnixMilli(-1)}, &odd, {Topic: "t", Value: []byte("b")}}
			want := []string{"a", "odd", "b"}
			if c.code != 0 {
				want = slices.Delete(want, 1, 2)
			}
			expected := func(err error) bool { return err == nil && c.code == 0 || c.code != 0 && errors.Is(err, c.code) }
			for _, r := range records {
				err := client.Produce(t.Context(), r, func(_ *Record, err error) {
					if err != nil {
						t.Errorf("%s: %s: %v", name, r.Value, err)
					}
				})
				if r == &odd && !expected(err) || r != &odd && err != nil {
					t.Errorf("%s: Produce of %s: %v", name, r.Value, err)
				}
			}
			if err := client.Flush(t.Context()); err != nil {
				t.Fatal(err)
			}
			if err := client.ProduceSync(t.Context(), records...); !expected(err) {
				t.Errorf("%s: ProduceSync: %v", name, err)
			}
			if (odd.Offset == NoOffset) != (c.code != 0) || records[2].Offset == NoOffset {
				t.Errorf("%s: offsets %d and %d", name, odd.Offset, records[2].Offset)
			}
			if d := cmp.Diff(slices.Concat(want, want), b.values(t, "t", 0)); d != "" {
				t.Errorf("%s: %s", name, d)
			}
			// ProduceExpect appends all records or none.
			if err := client.ProduceExpect(t.Context(), "t", 0, b.topics["t"].partitions[0].next, records...); !expected(err) {
				t.Errorf("%s: ProduceExpect: %v", name, err)
			}
		})
	}
}
