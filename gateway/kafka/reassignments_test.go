package kafka

import (
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// movableBroker is a broker that accepts reassignments.
type movableBroker struct {
	stubBroker
	assigned []catalog.Assign
	altered  []catalog.AlterTopic
	others   int // brokers beside it
}

func (b *movableBroker) Brokers() partitions.ClusterView { return b.Cluster() }

func (b *movableBroker) Cluster() partitions.ClusterView {
	return partitions.ClusterView{Cluster: 1, Self: 1, Nodes: make([]partitions.NodeView, 1+b.others)}
}

func (b *movableBroker) Assign(c catalog.Assign, done func(*catalog.Topic, error)) {
	b.assigned = append(b.assigned, c)
	// As if the other partitions already had as many replicas.
	done(&catalog.Topic{Partitions: []catalog.Assignment{{Replicas: make([]partitions.Placed, len(c.Nodes))}}}, nil)
}

func (b *movableBroker) AlterTopic(c catalog.AlterTopic, done func(*catalog.Topic, error)) {
	b.altered = append(b.altered, c)
	done(nil, nil)
}

// newMovableBroker returns one of three brokers. Partition 0 of topic "ab" is moving from node 1 to
// node 2, and stays on node 3.
func newMovableBroker(t *testing.T) *movableBroker {
	b := &movableBroker{stubBroker: newStubBroker(t, nil)}
	state, topic := *b.state, *b.state.Topic("ab")
	topic.Partitions = []catalog.Assignment{{
		Replicas: []partitions.Placed{{Node: 3, Replica: 2}, {Node: 2, Replica: 5}}, Leaving: []partitions.Placed{{Node: 1, Replica: 1}},
		Fresh: 5, Version: 9, Settled: 3,
	}, {Replicas: []partitions.Placed{{Node: 1, Replica: 3}}}}
	state.Topics = state.Topics.With(topic.ID, &topic)
	b.state = &state
	return b
}

func TestReassignments(t *testing.T) {
	b := newMovableBroker(t)
	roundTrip := func(numbers Numbers, r kmsg.Request) kmsg.Response {
		s, shared, frames := newTestSession(b)
		s.numbers = numbers
		submit(t, s, shared, r)
		return read[kmsg.Response](t, r, (*frames)[0])
	}
	r := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	r.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: "ab", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{
		{Partition: 0}, {Partition: 1}, {Partition: 1, Replicas: []int32{2, 0, 1}}, {Partition: 1, Replicas: []int32{7}}, {Partition: 2, Replicas: []int32{0}},
	}}}
	codes := func(numbers Numbers) (codes []int16) {
		for _, p := range roundTrip(numbers, r).(*kmsg.AlterPartitionAssignmentsResponse).Topics[0].Partitions {
			codes = append(codes, p.ErrorCode)
		}
		return codes
	}
	if d := cmp.Diff([]int16{0, codeNoReassignment, 0, codeInvalidAssignment, codeUnknownTopic}, codes(twoBrokers{})); d != "" {
		t.Errorf("moved (-want +got):\n%s", d)
	}
	var nodes [][]id.Node
	for _, c := range b.assigned {
		nodes = append(nodes, c.Nodes)
	}
	if d := cmp.Diff([][]id.Node{{3, 1}, {3, 1, 2}}, nodes); d != "" {
		t.Errorf("a move given up, and another (-want +got):\n%s", d)
	}
	if len(b.altered) != 1 || b.altered[0].Set[replicasSetting] != "3" {
		t.Errorf("the topic is altered by %+v", b.altered)
	}
	b.others = 2
	if got := codes(OneAddress{}); got[2] != codeInvalidAssignment {
		t.Errorf("where one address stands for all: %v", got)
	}

	list := kmsg.NewPtrListPartitionReassignmentsRequest()
	list.Topics = nil
	want := []kmsg.ListPartitionReassignmentsResponseTopic{{Topic: "ab", Partitions: []kmsg.ListPartitionReassignmentsResponseTopicPartition{
		{Replicas: []int32{2, 1, 0}, AddingReplicas: []int32{1}, RemovingReplicas: []int32{0}},
	}}}
	if got := roundTrip(twoBrokers{}, list).(*kmsg.ListPartitionReassignmentsResponse).Topics; !reflect.DeepEqual(want, got) {
		t.Errorf("under way are %+v, want %+v", got, want)
	}
	list.Topics = []kmsg.ListPartitionReassignmentsRequestTopic{{Topic: "ab", Partitions: []int32{1}}}
	if got := roundTrip(twoBrokers{}, list).(*kmsg.ListPartitionReassignmentsResponse).Topics; len(got) != 0 {
		t.Errorf("of a partition that stays: %+v", got)
	}
}
