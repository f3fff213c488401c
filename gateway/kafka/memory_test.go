package kafka

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions"
)

// exhaust takes all free memory, including what responses may take beyond the limit.
func exhaust(s *Session) *exchange.Hold {
	budget, limit := s.cfg.Shared.Bytes, s.cfg.Limits.InflightBytesInAll
	h := budget.Hold()
	h.AwaitResponse(limit/8, func(<-chan struct{}) {})
	h.Try(limit - budget.Used())
	return h
}

func TestNoRequestHangsUpIfMemoryIsFreedInTime(t *testing.T) {
	waits := 0
	for i := range apis {
		a := &apis[i]
		s, shared, frames := newTestSession(newStubBroker(t, partitions.ErrNotReady))
		others := exhaust(s)
		s.cfg.Await = func(<-chan struct{}, time.Duration) { // only the waiter gets memory
			waits++
			others.Release()
			others = exhaust(s)
		}
		_, err := s.Take(encodeFullRequest(a, a.maxVersion), shared.Bytes.Hold(), time.Time{})
		others.Release()
		if err != nil || len(*frames) != 1 || (*frames)[0].Len() == 0 || shared.Bytes.Used() != 0 {
			t.Errorf("%s: %d responses, %d bytes held: %v", a.name, len(*frames), shared.Bytes.Used(), err)
		}
	}
	if waits < len(apis)/2 {
		t.Errorf("only %d waits", waits)
	}
}

func TestWaitForMemoryIsBounded(t *testing.T) {
	s, shared, _ := newTestSession(newStubBroker(t, nil))
	exhaust(s)
	var waited time.Duration
	s.cfg.Await = func(_ <-chan struct{}, timeout time.Duration) { waited += timeout }
	payload := kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrMetadataRequest(), 7)[4:]
	_, err := s.Take(payload, shared.Bytes.Hold(), time.Time{})
	if !errors.Is(err, errNoMemory) || waited != s.cfg.Limits.WriteTime || shared.Bytes.Waiting() != 0 {
		t.Errorf("after %v, with %d still waiting: %v", waited, shared.Bytes.Waiting(), err)
	}
}

func TestFetchWaitsForMemory(t *testing.T) {
	records := produceOne(t, 1, -1).Topics[0].Partitions[0].Records
	b := &backlogged{deferring{stubBroker: newStubBroker(t, nil)}, records}
	s, shared, frames := newTestSession(b)
	others := shared.Bytes.Hold()
	others.Try(s.cfg.Limits.InflightBytesInAll - 64<<10)
	var waited time.Duration
	s.cfg.Await = func(_ <-chan struct{}, timeout time.Duration) {
		waited += timeout
		others.Release()
	}
	r := &kmsg.FetchRequest{Version: 11, MinBytes: 1, MaxBytes: 50 << 20, MaxWaitMillis: 500, SessionEpoch: -1}
	r.Topics = []kmsg.FetchRequestTopic{{Topic: "ab", Partitions: []kmsg.FetchRequestTopicPartition{
		{CurrentLeaderEpoch: -1, PartitionMaxBytes: 1},
	}}}
	submit(t, s, shared, r)
	b.completeAll()
	resp := read[*kmsg.FetchResponse](t, r, (*frames)[0])
	if len(resp.Topics[0].Partitions[0].RecordBatches) == 0 || waited != 500*time.Millisecond || shared.Bytes.Used() != 0 {
		t.Errorf("after %v, with %d bytes held: %+v", waited, shared.Bytes.Used(), resp)
	}
}
