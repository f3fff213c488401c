package kafka

import (
	"cmp"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// applying is a broker that applies changes of topics to its catalog.
type applying struct {
	*scripted
	t *testing.T
}

func (b applying) commit(c catalog.Command, done func(*catalog.Topic, error)) {
	machine := catalog.NewStateMachine()
	if err := machine.Restore(b.state.Snapshot()); err != nil {
		b.t.Fatal(err)
	}
	r := machine.Apply(b.state.Version, catalog.Batch(c, 1)).(catalog.Result)
	b.state = machine.State()
	done(r.Topic, r.Err)
}

func (b applying) CreateTopic(c catalog.CreateTopic, done func(*catalog.Topic, error)) {
	if c.Placements == nil {
		c.Placements = catalog.PlaceOn(c.Partitions, []id.Node{1, 2, 3}[:cmp.Or(c.Replicas(), 3)]...)
	}
	b.commit(c, done)
}

func (b applying) AddPartitions(c catalog.AddPartitions, done func(*catalog.Topic, error)) {
	b.commit(c, done)
}
func (b applying) Assign(c catalog.Assign, done func(*catalog.Topic, error)) { b.commit(c, done) }
func (b applying) AlterTopic(c catalog.AlterTopic, done func(*catalog.Topic, error)) {
	b.commit(c, done)
}

// layout prints the replication factor of the topic "new", and the brokers of its partitions. A
// star marks a pin.
func (b applying) layout() string {
	t := b.state.Topic("new")
	if t == nil {
		return ""
	}
	text := fmt.Sprint(t.Replicas(), ":")
	for _, a := range t.Partitions {
		text += " "
		for _, r := range a.Replicas {
			text += fmt.Sprint(int(r.Node) - 1)
		}
		if a.Pinned {
			text += "*"
		}
	}
	return text
}

func createOn(lists ...[]int32) *kmsg.CreateTopicsRequest {
	topic := kmsg.CreateTopicsRequestTopic{Topic: "new", NumPartitions: -1, ReplicationFactor: -1}
	for i := len(lists) - 1; i >= 0; i-- {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: lists[i]})
	}
	return &kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
}

func TestCreateTopicsWithAssignment(t *testing.T) {
	withCount, gap, onTwo := createOn([]int32{0}), createOn([]int32{0}), createOn()
	withCount.Topics[0].NumPartitions = 1
	gap.Topics[0].ReplicaAssignment[0].Partition = 1
	onTwo.Topics[0].NumPartitions, onTwo.Topics[0].ReplicationFactor = 2, 2
	for name, c := range map[string]struct {
		numbers Numbers
		request *kmsg.CreateTopicsRequest
		code    int16
		layout  string
	}{
		"one replica":        {trio{}, createOn([]int32{2}, []int32{2}, []int32{0}), 0, "1: 2* 2* 0*"},
		"three replicas":     {trio{down: 3}, createOn([]int32{2, 0, 1}, []int32{1, 2, 0}), 0, "3: 201* 120*"},
		"two replicas":       {trio{}, createOn([]int32{2, 0}, []int32{0, 1}), 0, "3: 201* 012*"},
		"two, with one down": {trio{down: 3}, onTwo, 0, "3: 012 120"},
		"single address":     {OneAddress{}, createOn([]int32{0}), 0, "0: 012"},
		"unknown broker":     {trio{}, createOn([]int32{3}), codeInvalidAssignment, ""},
		"broker twice":       {trio{}, createOn([]int32{1, 1}), codeInvalidAssignment, ""},
		"no broker":          {trio{}, createOn([]int32{}), codeInvalidAssignment, ""},
		"all down":           {trio{down: 3}, createOn([]int32{2}), codeInvalidAssignment, ""},
		"uneven lists":       {trio{}, createOn([]int32{0, 1}, []int32{0, 1, 2}), codeInvalidAssignment, ""},
		"missing partition":  {trio{}, gap, codeInvalidAssignment, ""},
		"with a count":       {trio{}, withCount, codeInvalidRequest, ""},
	} {
		b := applying{newTrio(t), t}
		got := roundTrip[*kmsg.CreateTopicsResponse](t, b, c.numbers, c.request).Topics[0]
		if got.ErrorCode != c.code || b.layout() != c.layout {
			t.Errorf("%s: code %d and %q, want %d and %q", name, got.ErrorCode, b.layout(), c.code, c.layout)
		}
	}

	b := applying{newTrio(t), t}
	b.commit(catalog.DeleteTopic{Topic: catalog.FirstUserTopic}, func(*catalog.Topic, error) {})
	b.commit(catalog.Drain{Node: 3, On: true}, func(*catalog.Topic, error) {})
	roundTrip[*kmsg.CreateTopicsResponse](t, b, trio{}, onTwo)
	if got, want := b.layout(), "3: 01* 10*"; got != want {
		t.Errorf("two of two brokers: %q, want %q", got, want)
	}
}

func TestFactorOfOneMeansTheDefault(t *testing.T) {
	for name, c := range map[string]struct {
		configured string // default.replication.factor
		replicas   string // the topic setting in the request
		want       int    // the stored setting; 0 lets the cluster choose
	}{
		"nothing is chosen":             {},
		"the topic has one replica":     {replicas: "1", want: 1},
		"the topic overrides a default": {configured: "3", replicas: "1", want: 1},
		"the default is one":            {configured: "1", want: 1},
		"the default is rounded up":     {configured: "2", want: 3},
		"the default has no room":       {configured: "5"},
	} {
		b, r := applying{newTrio(t), t}, createOn()
		if c.configured != "" {
			b.change(t, catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: topicSettings{catalog.DefaultReplicationFactor: c.configured}})
		}
		r.Topics[0].NumPartitions, r.Topics[0].ReplicationFactor = 1, 1
		if c.replicas != "" {
			r.Topics[0].Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: replicasSetting, Value: &c.replicas}}
		}
		if code := roundTrip[*kmsg.CreateTopicsResponse](t, b, trio{}, r).Topics[0].ErrorCode; code != 0 {
			t.Errorf("%s: code %d", name, code)
		} else if got := b.state.Topic("new").Replicas(); got != c.want {
			t.Errorf("%s: replicas=%d, want %d", name, got, c.want)
		}
	}
}

func TestCreatePartitionsWithAssignment(t *testing.T) {
	b := applying{newTrio(t), t}
	roundTrip[*kmsg.CreateTopicsResponse](t, b, trio{}, createOn([]int32{1}))
	for _, c := range []struct {
		lists  [][]int32
		code   int16
		layout string
	}{
		{[][]int32{{0}}, codeInvalidAssignment, "1: 1*"},
		{[][]int32{{0, 1, 2}, {0, 1, 2}}, codeInvalidAssignment, "1: 1*"},
		{[][]int32{{2}, {0}}, 0, "1: 1* 2* 0*"},
	} {
		r := &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "new", Count: 3}}}
		for _, list := range c.lists {
			r.Topics[0].Assignment = append(r.Topics[0].Assignment, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: list})
		}
		if got := roundTrip[*kmsg.CreatePartitionsResponse](t, b, trio{}, r).Topics[0]; got.ErrorCode != c.code || b.layout() != c.layout {
			t.Errorf("%v: code %d and %q, want %d and %q", c.lists, got.ErrorCode, b.layout(), c.code, c.layout)
		}
	}
}

func TestReassignmentChangesOnlyItsPartition(t *testing.T) {
	b := applying{newTrio(t), t}
	b.change(t, catalog.CreateTopic{Name: "new", Partitions: 2, Placements: [][]id.Node{{1}, {2}}, Settings: replicasOf(1)})
	for _, c := range []struct {
		numbers     Numbers
		partition   int32
		replicas    []int32
		allowChange bool
		code        int16
		layout      string
	}{
		{OneAddress{}, 1, []int32{0}, true, 0, "1: 0 1"},
		{trio{}, 0, []int32{0, 1, 2}, false, codeInvalidReplication, "1: 0 1"},
		{trio{}, 0, []int32{0}, false, 0, "1: 0* 1"},
		{trio{}, 0, []int32{0, 1, 2}, true, 0, "1: 012* 1"},
		{trio{}, 1, []int32{1, 0}, true, 0, "3: 012* 102*"},
	} {
		r := &kmsg.AlterPartitionAssignmentsRequest{Version: 1, AllowReplicationFactorChange: c.allowChange}
		r.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
			Topic: "new", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: c.partition, Replicas: c.replicas}},
		}}
		got := roundTrip[*kmsg.AlterPartitionAssignmentsResponse](t, b, c.numbers, r).Topics[0].Partitions[0]
		if got.ErrorCode != c.code || b.layout() != c.layout {
			t.Errorf("%+v: code %d and %q", c, got.ErrorCode, b.layout())
		}
	}
}
