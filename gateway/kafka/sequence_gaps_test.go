package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions"
)

// TestBatchBehindRetriableFailure sends each batch after the one before has failed, as when a Metadata
// request stands between them.
func TestBatchBehindRetriableFailure(t *testing.T) {
	type attempt struct {
		sequence int32
		err      error
		want     int16
	}
	gap, unknown := partitions.ErrOutOfOrderSequence, attempt{1, partitions.ErrOutcomeUnknown, codeRequestTimedOut}
	for name, attempts := range map[string][]attempt{
		"lost quorum":    {unknown, {2, gap, codeNotLeader}, {3, gap, codeNotLeader}, {1, nil, codeNone}, {2, nil, codeNone}},
		"any sequence":   {unknown, {2, nil, codeNotLeader}, {3, nil, codeNotLeader}, {1, nil, codeNone}, {2, nil, codeNone}},
		"known producer": {{0, nil, codeNone}, unknown, {2, gap, codeNotLeader}, {3, gap, codeNotLeader}},
		"twice":          {unknown, {2, gap, codeNotLeader}, unknown, {2, gap, codeNotLeader}},
		"redirect":       {{1, exchange.ErrRedirect, codeNotLeader}, {2, gap, codeNotLeader}},
		"full disk":      {{1, partitions.ErrDiskFull, codeStorageError}, {2, gap, codeNotLeader}},
		"no retry":       {unknown, {2, gap, codeNotLeader}, {2, gap, codeOutOfOrderSequence}},
		"skipped":        {unknown, {3, gap, codeOutOfOrderSequence}},
		"final error":    {{1, partitions.ErrBatchTooLarge, codeMessageTooLarge}, {2, gap, codeOutOfOrderSequence}},
	} {
		b := &deferring{stubBroker: newStubBroker(t, nil)}
		s, shared, frames := newTestSession(b)
		for i, a := range attempts {
			b.produceErrors = []error{a.err}
			r := produceOne(t, -1, a.sequence)
			submit(t, s, shared, r)
			b.completeAll()
			if got := read[*kmsg.ProduceResponse](t, r, (*frames)[i]).Topics[0].Partitions[0].ErrorCode; got != a.want {
				t.Errorf("%s: attempt %d got code %d, want %d", name, i, got, a.want)
			}
		}
	}
}

func TestSequenceGapsAreBounded(t *testing.T) {
	s, _, _ := newTestSession(newStubBroker(t, nil))
	closed := false
	s.cfg.HangUp = func(error) { closed = true }
	at := func(n int32) sequenceRange { return sequenceRange{sequencePosition{producer: 7, sequence: n}, n + 1} }
	for n := range int32(maxSequenceGaps + 1) {
		_ = s.batchFailed(at(2*n), partitions.ErrNotLeader)
	}
	err := s.batchFailed(at(2*maxSequenceGaps+1), partitions.ErrOutOfOrderSequence)
	if n := len(s.gaps.behind); !closed || n > maxSequenceGaps || !exchange.Retriable(err) {
		t.Errorf("closed: %v, %d gaps, error %v", closed, n, err)
	}
}
