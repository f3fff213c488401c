package kafka

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// deferring is a broker that records its calls and completes them only when the test says so.
type deferring struct {
	stubBroker
	calls    []string
	pending  []func()
	produced []partitions.Produce
	// produceErrors and catalogErrors are the results of the next calls. Later calls succeed.
	produceErrors, catalogErrors []error
}

func shift(errs *[]error) (err error) {
	if len(*errs) > 0 {
		err, *errs = (*errs)[0], (*errs)[1:]
	}
	return err
}

func (b *deferring) postpone(call string, complete func()) {
	b.calls, b.pending = append(b.calls, call), append(b.pending, complete)
}

// complete completes the calls that are pending now.
func (b *deferring) complete() {
	pending := b.pending
	b.pending = nil
	for _, f := range pending {
		f()
	}
}

func (b *deferring) completeAll() {
	for len(b.pending) > 0 {
		b.complete()
	}
}

func (b *deferring) Refresh(done func(error)) { done(shift(&b.catalogErrors)) }

func (b *deferring) Produce(_ id.Partition, p partitions.Produce, done func(partitions.ProduceAnswer)) {
	b.produced = append(b.produced, p)
	b.postpone("produce", func() { done(partitions.ProduceAnswer{Err: shift(&b.produceErrors)}) })
}

func (b *deferring) ListOffsets(_ id.Partition, _ partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	b.postpone("list", func() { done(partitions.OffsetAnswer{LogStart: 3, HighWatermark: 9}) })
}

func (b *deferring) DeleteTopic(_ id.TopicID, done func(error)) {
	b.postpone("delete", func() { done(shift(&b.catalogErrors)) })
}

func (b *deferring) Coordinate(q groups.Request, done func(groups.Answer)) func() {
	call := "offsets"
	if _, commits := q.(*groups.CommitOffsets); commits {
		call = "commit"
	}
	b.postpone(call, func() { done(q.Refuse(nil)) })
	return func() {}
}

// produceOne returns a request with one record for topic "ab". A negative sequence means a producer
// without idempotence.
func produceOne(t *testing.T, acks int16, sequence int32) *kmsg.ProduceRequest {
	producer, epoch := batch.NoProducer, batch.NoEpoch
	if sequence >= 0 {
		producer, epoch = 77, 0
	}
	builder := batch.NewBuilder(batch.None)
	builder.Append(1, nil, []byte("value"), nil)
	data, err := builder.Build(producer, epoch, sequence)
	if err != nil {
		t.Fatal(err)
	}
	return &kmsg.ProduceRequest{Version: 7, Acks: acks, TimeoutMillis: 1000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "ab", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: data}}},
	}}
}

func deleteAB(timeout int32) *kmsg.DeleteTopicsRequest {
	return &kmsg.DeleteTopicsRequest{Version: 3, TopicNames: []string{"ab"}, TimeoutMillis: timeout}
}

func TestRequestsTakeEffectInOrder(t *testing.T) {
	commit := &kmsg.OffsetCommitRequest{Version: 2, Group: "g", Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: "ab", Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)},
	}}
	offsets := &kmsg.OffsetFetchRequest{Version: 2, Group: "g"}
	list := &kmsg.ListOffsetsRequest{Version: 1, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: "ab", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -1}}},
	}}
	produce, remove := produceOne(t, -1, -1), deleteAB(0)
	b := &deferring{stubBroker: newStubBroker(t, nil)}
	s, shared, frames := newTestSession(b)
	requests := []kmsg.Request{commit, commit, offsets, offsets, commit, produce, produce, list, remove, remove, list}
	for _, r := range requests {
		submit(t, s, shared, r)
	}
	for i, want := range [][]string{
		{"commit", "commit"}, {"offsets", "offsets"}, {"commit"}, {"produce", "produce"}, {"list"},
		{"delete"}, {"delete"}, {"list"},
	} {
		if !slices.Equal(b.calls, want) {
			t.Fatalf("round %d: %v run concurrently, want %v", i, b.calls, want)
		}
		b.calls = nil
		b.complete()
	}
	if len(*frames) != len(requests) {
		t.Errorf("%d responses to %d requests", len(*frames), len(requests))
	}
}

func TestAdminRequestWaitsForController(t *testing.T) {
	for _, c := range []struct {
		timeout int32
		want    int16
		wait    time.Duration
	}{
		{30_000, codeNone, 20 * controllerRetryPause},
		{500, codeNotController, 500 * time.Millisecond},
		{0, codeNotController, 0},
	} {
		b := &deferring{stubBroker: newStubBroker(t, nil), catalogErrors: slices.Repeat([]error{partitions.ErrNotReady}, 20)}
		s, shared, frames := newTestSession(b)
		r := deleteAB(c.timeout)
		submit(t, s, shared, r)
		b.completeAll()
		got := read[*kmsg.DeleteTopicsResponse](t, r, (*frames)[0]).Topics[0].ErrorCode
		if got != c.want || *b.waited != c.wait {
			t.Errorf("timeout %d ms: code %d after %v, want %d after %v", c.timeout, got, *b.waited, c.want, c.wait)
		}
	}
}

func TestProduceFailures(t *testing.T) {
	busy := slices.Repeat([]error{partitions.ErrThrottled}, 100) // for about ten seconds
	for name, c := range map[string]struct {
		acks     int16
		sequence int32
		errs     []error
		code     int16
		closes   bool
	}{
		"busy for a while":        {-1, -1, busy[:3], codeNone, false},
		"busy beyond the timeout": {-1, -1, busy, codeNotEnoughReplicas, true},
		"election":                {1, -1, []error{partitions.ErrNotLeader}, codeNone, false},
		"unknown outcome":         {-1, -1, []error{partitions.ErrOutcomeUnknown}, codeRequestTimedOut, true},
		"too large":               {-1, -1, []error{partitions.ErrBatchTooLarge}, codeMessageTooLarge, false},
		"idempotent, first batch": {-1, 0, []error{partitions.ErrDiskFull}, codeStorageError, true},
		"idempotent, later batch": {-1, 1, []error{partitions.ErrDiskFull}, codeStorageError, false},
		"below the first batch":   {-1, 1, []error{partitions.ErrDuplicate}, codeOutOfOrderSequence, false},
		"acks=0, busy":            {0, -1, busy, codeNone, false},
		"acks=0, too large":       {0, -1, []error{partitions.ErrBatchTooLarge}, codeNone, true},
		"acks=0, leader lost":     {0, -1, []error{partitions.ErrOutcomeUnknown}, codeNone, true},
	} {
		b := &deferring{stubBroker: newStubBroker(t, nil), produceErrors: c.errs}
		s, shared, frames := newTestSession(b)
		closed := false
		s.cfg.HangUp = func(error) { closed = true }
		r := produceOne(t, c.acks, c.sequence)
		submit(t, s, shared, r)
		b.completeAll()
		code := codeNone
		if c.acks != 0 {
			code = read[*kmsg.ProduceResponse](t, r, (*frames)[0]).Topics[0].Partitions[0].ErrorCode
		} else if acks := b.produced[0].Acks; acks != partitions.AcksQuorum {
			t.Errorf("%s: appended with acks %d, which hides a loss", name, acks)
		}
		if held := shared.Bytes.Used(); code != c.code || closed != c.closes || held != 0 {
			t.Errorf("%s: code %d, closed %v, %d bytes held; want %d, %v", name, code, closed, held, c.code, c.closes)
		}
	}
}

func TestProducerMayStartAtAnySequence(t *testing.T) {
	b := &deferring{stubBroker: newStubBroker(t, nil)}
	s, shared, _ := newTestSession(b)
	submit(t, s, shared, produceOne(t, -1, 40))
	if !b.produced[0].AnySequence {
		t.Error("AnySequence is not set")
	}
}
