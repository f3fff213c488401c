package real

import (
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/simulation/oracle"
)

func TestAcknowledgedJobsMustBeStored(t *testing.T) {
	job := func(value oracle.Value, offset client.Offset) client.Record {
		return client.Record{Value: value.Encode(0), Offset: offset}
	}
	ends := map[string][]protocol.QueuePartition{}
	for _, queue := range queueNames {
		ends[queue] = make([]protocol.QueuePartition, jobsPartitions)
	}
	for name, test := range map[string]struct {
		sent client.Record
		err  error
		lost bool
	}{
		"stored":                     {job(1, 0), nil, false},
		"stored, offset unknown":     {job(1, client.NoOffset), nil, false},
		"failed":                     {job(2, client.NoOffset), client.ErrOutcomeUnknown, false},
		"at another offset":          {job(1, 1), nil, true},
		"taken for a duplicate":      {job(2, 0), nil, true},
		"missing, offset unknown":    {job(2, client.NoOffset), nil, true},
		"missing, another one fails": {job(2, 1), client.ErrOutcomeUnknown, true},
	} {
		h := newQueueHistory(func() time.Duration { return 0 }, time.Second)
		h.produced([]*client.Record{&test.sent}, test.err)
		// There are no workers, so other invariants may be violated.
		v := h.check([]client.Record{job(1, 0)}, nil, ends)
		if lost := v != nil && v.Invariant == "lost-write"; lost != test.lost {
			t.Errorf("%s: got %v; want a lost write: %t", name, v, test.lost)
		}
	}
}
