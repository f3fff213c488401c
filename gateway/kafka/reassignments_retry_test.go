package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// losingController is a broker whose catalog loses its leader after a request has been admitted.
type losingController struct{ stubBroker }

func (losingController) Assign(_ catalog.Assign, done func(*catalog.Topic, error)) {
	done(nil, partitions.ErrNotReady)
}

func TestReassignReportsNotControllerAtTheTopLevel(t *testing.T) {
	b := losingController{newStubBroker(t, nil)}
	// Only a partition that is moving can be cancelled, and cancelling needs no broker ids.
	b.state.Topic("ab").Partitions[0].Version++
	s, shared, frames := newTestSession(b)
	r := &kmsg.AlterPartitionAssignmentsRequest{Version: 1, TimeoutMillis: 1000}
	r.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic: "ab", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{}},
	}}
	submit(t, s, shared, r)
	if got := read[*kmsg.AlterPartitionAssignmentsResponse](t, r, (*frames)[0]); got.ErrorCode != codeNotController {
		t.Errorf("got %+v, want the top-level code %d", got, codeNotController)
	}
}
