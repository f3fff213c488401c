package client

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"

	"github.com/google/go-cmp/cmp"
)

// A topic whose batch limit is below the client's gets every record once and in order, and the
// client learns the limit.
func TestBatchesAboveTheTopicsLimitAreSplit(t *testing.T) {
	const records = 5000
	for name, options := range map[string][]Option{
		"idempotent": nil,
		"compressed": {WithCompression(batch.Gzip)},
		"leader":     {WithAcks(protocol.AcksLeader)},
	} {
		withFakeClock(t, func(t *testing.T) {
			b := newFakeBroker("t", 1)
			b.topicBytes = 8 << 10
			c := b.client(t, options...)
			produce := func(first int) {
				t.Helper()
				var results []error
				for i := range records {
					if err := c.Produce(t.Context(), &Record{Topic: "t", Value: fmt.Appendf(nil, "%05d%095d", first+i, i*i)}, func(r *Record, err error) {
						if err == nil && int(r.Offset) != first+i {
							t.Errorf("%s: record %d has offset %d", name, first+i, r.Offset)
						}
						results = append(results, err)
					}); err != nil {
						t.Fatal(err)
					}
				}
				if err := c.Flush(t.Context()); err != nil {
					t.Fatal(err)
				}
				allDelivered(t, results, records)
			}
			produce(0)
			learning := b.tooLarge
			produce(records)
			if learning == 0 || learning > 40 || b.tooLarge != learning {
				t.Errorf("%s: %d batches refused at first, %d afterwards", name, learning, b.tooLarge-learning)
			}
			for i, value := range b.values(t, "t", 0) {
				if value[:5] != fmt.Sprintf("%05d", i) {
					t.Fatalf("%s: record %s has offset %d", name, value[:5], i)
				}
			}
			b.sentOnce(t)
			if n := b.topics["t"].partitions[0].next; n != 2*records {
				t.Errorf("%s: %d records", name, n)
			}
			// A size that was rejected long ago is tried again, because the limit may have been
			// raised.
			b.mu.Lock()
			b.topicBytes, b.produces = 0, 0
			b.mu.Unlock()
			pass(2 * sizeLimitTTL)
			allDelivered(t, produceEach(t, c, 1), 1)
			pass(time.Second)
			size := c.settings.batchBytes
			if limit := (*c.topics.known.Load())["t"].size.atMost(size); limit != size {
				t.Errorf("%s: batches of %d bytes long after the last refusal, the client's own are %d", name, limit, size)
			}
		})
	}
}

// One record that no batch can hold is rejected alone.
func TestRecordAboveTheTopicsLimitIsRefusedAlone(t *testing.T) {
	for name, limit := range map[string]func(*fakeBroker){
		"topic":  func(b *fakeBroker) { b.topicBytes = 1000 },
		"broker": func(b *fakeBroker) { b.limits.BatchBytes = 1000 },
	} {
		withFakeClock(t, func(t *testing.T) {
			b := newFakeBroker("t", 1)
			limit(b)
			c := b.client(t)
			var results []error
			for i := range 30 {
				content := []byte(value(i))
				if i == 13 {
					content = bytes.Repeat([]byte("x"), 2000)
				}
				if err := c.Produce(t.Context(), &Record{Topic: "t", Value: content}, func(_ *Record, err error) { results = append(results, err) }); err != nil {
					t.Fatal(err)
				}
			}
			if err := c.Flush(t.Context()); err != nil {
				t.Fatal(err)
			}
			for i, err := range results {
				if rejected := errors.Is(err, protocol.CodeBatchTooLarge); rejected != (i == 13) || err != nil && i != 13 {
					t.Errorf("%s: record %d: %v", name, i, err)
				}
			}
			want := append(wantValues(13), wantValues(30)[14:]...)
			if d := cmp.Diff(want, b.values(t, "t", 0)); d != "" {
				t.Errorf("%s: %s", name, d)
			}
		})
	}
}

// A batch that was appended before the topic's limit was lowered, and whose response was lost, is
// not appended again in parts.
func TestSplitOfWhatIsThereIsUnknown(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		c := b.client(t)
		allDelivered(t, produceEach(t, c, 1), 1)
		b.fault = func(n int, _ *protocol.ProduceRequest) fault {
			if n == 3 {
				b.topicBytes = 90
			}
			return fault{dropAfter: n == 2}
		}
		err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte(value(1))}, &Record{Topic: "t", Value: []byte(value(2))},
			&Record{Topic: "t", Value: []byte(value(3))})
		if !errors.Is(err, ErrOutcomeUnknown) || b.tooLarge == 0 {
			t.Errorf("%v, after %d refusals for size", err, b.tooLarge)
		}
		if d := cmp.Diff(wantValues(4), b.values(t, "t", 0)); d != "" {
			t.Error(d)
		}
	})
}

// Only the records with timestamps too far ahead are rejected. The others are appended once and in
// order.
func TestRecordsDatedTooFarAheadAreRefusedAlone(t *testing.T) {
	late := map[int]bool{0: true, 3: true, 4: true, 17: true, 29: true}
	for name, options := range map[string][]Option{
		"one batch":  nil,
		"small ones": {WithBatchBytes(300)},
		"each alone": {WithBatchBytes(1)},
		"leader":     {WithAcks(protocol.AcksLeader), WithBatchBytes(300)},
	} {
		withFakeClock(t, func(t *testing.T) {
			b := newFakeBroker("t", 1)
			b.latest = id.Timestamp(time.Now().Add(time.Hour).UnixMilli())
			c := b.client(t, options...)
			results, want := map[string]error{}, []string(nil)
			for i := range 30 {
				r := &Record{Topic: "t", Value: []byte(value(i)), Timestamp: time.Now()}
				if late[i] {
					r.Timestamp = r.Timestamp.Add(2 * time.Hour)
				} else {
					want = append(want, value(i))
				}
				if err := c.Produce(t.Context(), r, func(r *Record, err error) { results[string(r.Value)] = err }); err != nil {
					t.Fatal(err)
				}
			}
			if err := c.Flush(t.Context()); err != nil {
				t.Fatal(err)
			}
			for i := range 30 {
				err, called := results[value(i)]
				if rejected := errors.Is(err, protocol.CodeInvalidBatch) && !errors.Is(err, ErrOutcomeUnknown); !called || rejected != late[i] || err != nil && !late[i] {
					t.Errorf("%s: record %d: %v", name, i, err)
				}
			}
			if d := cmp.Diff(want, b.values(t, "t", 0)); d != "" {
				t.Errorf("%s: %s", name, d)
			}
			if used := c.budget.used.Load(); used != 0 {
				t.Errorf("%s: %d bytes are still charged", name, used)
			}
		})
	}
}

// If an earlier attempt may have been appended, no part of the batch is resent, and no record is
// reported as not written.
func TestRefusedTimesAfterALostAnswerAreUnknown(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		c := b.client(t)
		b.fault = func(n int, _ *protocol.ProduceRequest) fault {
			if n == 2 {
				b.latest = 1
			}
			return fault{dropAfter: n == 1}
		}
		var results []error
		for i := range 3 {
			if err := c.Produce(t.Context(), &Record{Topic: "t", Value: []byte(value(i))}, func(_ *Record, err error) { results = append(results, err) }); err != nil {
				t.Fatal(err)
			}
		}
		if err := c.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		for i, err := range results {
			if !errors.Is(err, ErrOutcomeUnknown) {
				t.Errorf("record %d: %v", i, err)
			}
		}
		if d := cmp.Diff(wantValues(3), b.values(t, "t", 0)); d != "" || len(results) != 3 {
			t.Errorf("%d fates, %s", len(results), d)
		}
	})
}
