package answers

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func topicsScene() scene {
	return scene{name: "topics", topics: []topic{{name: "orders", partitions: 1}, {name: "a.b", partitions: 1}, {name: "lost", partitions: 1}, {name: "gone", partitions: 1}}, requests: []sceneRequest{
		{"one", []int16{0}, createTopics(false, newTopic("made-0", 1, 1))},
		{"another", []int16{2}, createTopics(false, newTopic("made-2", 1, 1))},
		{"of two partitions", []int16{7}, createTopics(false, newTopic("made-7", 2, 1))},
		{"one that is there", span(0, 7), createTopics(false, newTopic("orders", 1, 1))},
		{"only validated", span(1, 4), createTopics(true, newTopic("new", 3, 1))},
		{"one that is there, only validated", span(1, 7), createTopics(true, newTopic("orders", 1, 1))},
		{"by the defaults", []int16{4, 7}, createTopics(true, newTopic("new", -1, -1))},
		{"no topics", span(0, 7), createTopics(false)},
		{"no name", span(1, 7), createTopics(true, newTopic("", 1, 1))},
		{"a name that is none", span(1, 7), createTopics(true, newTopic("not a name", 1, 1))},
		{"two dots", []int16{7}, createTopics(true, newTopic("..", 1, 1))},
		{"a name of 249 letters", []int16{4}, createTopics(true, newTopic(strings.Repeat("n", 249), 1, 1))},
		{"a name of 250 letters", []int16{7}, createTopics(true, newTopic(strings.Repeat("n", 250), 1, 1))},
		{"a colliding name", []int16{4}, createTopics(true, newTopic("a_b", 1, 1))},
		{"a name with two underscores", []int16{4}, createTopics(true, newTopic("__debezium-heartbeat.orders", 1, 1))},
		{"a reserved name", []int16{4}, createTopics(true, newTopic("__troupe-x", 1, 1))},
		{"no partitions", span(1, 7), createTopics(true, newTopic("new", 0, 1))},
		{"fewer than no partitions", []int16{7}, createTopics(true, newTopic("new", -2, 1))},
		{"no replicas", span(1, 7), createTopics(true, newTopic("new", 1, 0))},
		{"three replicas on one broker", span(1, 7), createTopics(true, newTopic("new", 1, 3))},
		{"two replicas on one broker", []int16{7}, createTopics(true, newTopic("new", 1, 2))},
		{"fewer than no replicas", []int16{7}, createTopics(true, newTopic("new", 1, -2))},
		{"on this broker", []int16{1, 4}, createTopics(true, placed(newTopic("new", -1, -1), 0))},
		{"on a broker that is not there", span(1, 7), createTopics(true, placed(newTopic("new", -1, -1), 99))},
		{"on this broker, with a number of partitions", []int16{7}, createTopics(true, placed(newTopic("new", 1, 1), 0))},
		{"with settings", []int16{1, 4, 7}, createTopics(true, newTopic("new", 1, 1, "max.message.bytes", "2048", "retention.ms", "3600000"))},
		{"with an unknown setting", span(1, 7), createTopics(true, newTopic("new", 1, 1, "colour", "red"))},
		{"with a setting that is no number", []int16{7}, createTopics(true, newTopic("new", 1, 1, "max.message.bytes", "many"))},
		{"with a null setting", span(2, 7), createTopics(false, withNull(newTopic("new", 1, 1), "retention.ms"))},
		{"with a setting out of range", []int16{7}, createTopics(true, newTopic("new", 1, 1, "retention.ms", "-5"))},
		{"one that is right, one that is wrong", []int16{4}, createTopics(true, newTopic("new", 1, 1), newTopic("wrong", 0, 1))},
		{"one twice", span(1, 7), createTopics(true, newTopic("new", 1, 1), newTopic("new", 1, 1))},

		{"one", []int16{0}, deleteTopics("made-0")},
		{"one of two", []int16{1}, deleteTopics("made-2", "nowhere")},
		{"one by its name", []int16{6}, deleteTopics("made-7")},
		{"one by its id", []int16{6}, deleteTopicOf(nil, idOf("gone"))},
		{"one that is not there", span(0, 6), deleteTopics("nowhere")},
		{"an unknown topic id", []int16{6}, deleteTopicOf(nil, [16]byte{15: 7})},
		{"neither name nor id", []int16{6}, deleteTopicOf(nil, [16]byte{})},
		{"name and id", []int16{6}, deleteTopicOf(new("orders"), idOf("orders"))},
		{"an id beside an empty name", []int16{6}, deleteTopicOf(new(""), idOf("orders"))},
		{"no topics", span(0, 6), deleteTopics()},
		{"no name", span(0, 6), deleteTopics("")},
		{"one twice", []int16{5}, deleteTopics("lost", "lost")},
		{"one that was named twice", []int16{5}, deleteTopics("lost")},
	}}
}

func partitionsScene() scene {
	return scene{name: "partitions", topics: []topic{{name: "orders", partitions: 2}, {name: "pets", partitions: 2}}, requests: []sceneRequest{
		{"one more", []int16{0}, createPartitions(false, more("orders", 3))},
		{"two more", []int16{3}, createPartitions(false, more("orders", 5))},
		{"only validated", span(0, 3), createPartitions(true, more("pets", 3))},
		{"as many as there are", span(0, 3), createPartitions(false, more("orders", 5))},
		{"fewer", span(0, 3), createPartitions(false, more("orders", 1))},
		{"none", []int16{3}, createPartitions(false, more("orders", 0))},
		{"fewer than none", []int16{3}, createPartitions(false, more("orders", -1))},
		{"of a topic that is not there", span(0, 3), createPartitions(false, more("nowhere", 3))},
		{"of no topics", span(0, 3), createPartitions(false)},
		{"of a topic twice", span(0, 3), createPartitions(false, more("pets", 3), more("pets", 4))},
		{"on this broker", []int16{3}, createPartitions(true, more("pets", 3, 0))},
		{"on a broker that is not there", []int16{3}, createPartitions(true, more("pets", 3, 99))},
		{"with an empty list of places", span(0, 3), createPartitions(false, kmsg.CreatePartitionsRequestTopic{
			Topic: "pets", Count: 3, Assignment: []kmsg.CreatePartitionsRequestTopicAssignment{},
		})},
		{"two, with a place for one", []int16{3}, createPartitions(true, more("pets", 4, 0))},
		{"of two topics, one of them wrong", []int16{3}, createPartitions(true, more("pets", 3), more("orders", 1))},
	}}
}

func reassignmentsScene() scene {
	return scene{name: "reassignments", topics: []topic{{name: "orders", partitions: 2}}, requests: []sceneRequest{
		{"to this broker, where it is", span(0, 1), reassign("orders", 0, 0)},
		{"given up, where none is under way", span(0, 1), reassign("orders", 1)},
		{"to a broker that is not there", span(0, 1), reassign("orders", 0, 99)},
		{"to one broker twice", span(0, 1), reassign("orders", 0, 0, 0)},
		{"of a partition that is not there", span(0, 1), reassign("orders", 7, 0)},
		{"of a topic that is not there", span(0, 1), reassign("nowhere", 0, 0)},
		{"of nothing", []int16{0}, kmsg.NewPtrAlterPartitionAssignmentsRequest()},

		{"all", []int16{0}, listReassignments()},
		{"of a topic", []int16{0}, listReassignments("orders")},
		{"of a topic that is not there", []int16{0}, listReassignments("nowhere")},
	}}
}

// reassign returns a request that moves a partition to the given brokers. Without brokers it
// cancels the move.
func reassign(topic string, partition int32, brokers ...int32) *kmsg.AlterPartitionAssignmentsRequest {
	r := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	r.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: partition, Replicas: brokers}}}}
	return r
}

func listReassignments(topics ...string) *kmsg.ListPartitionReassignmentsRequest {
	r := kmsg.NewPtrListPartitionReassignmentsRequest()
	for _, t := range topics {
		r.Topics = append(r.Topics, kmsg.ListPartitionReassignmentsRequestTopic{Topic: t, Partitions: []int32{0, 1}})
	}
	return r
}

func createTopics(validate bool, topics ...kmsg.CreateTopicsRequestTopic) *kmsg.CreateTopicsRequest {
	r := kmsg.NewPtrCreateTopicsRequest()
	r.Topics, r.ValidateOnly, r.TimeoutMillis = topics, validate, 30_000
	return r
}

// newTopic describes a topic. settings alternates names and values.
func newTopic(name string, partitions int32, replicas int16, settings ...string) kmsg.CreateTopicsRequestTopic {
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, partitions, replicas
	for i := 0; i < len(settings); i += 2 {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = settings[i], &settings[i+1]
		t.Configs = append(t.Configs, c)
	}
	return t
}

func withNull(t kmsg.CreateTopicsRequestTopic, setting string) kmsg.CreateTopicsRequestTopic {
	t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: setting})
	return t
}

// placed assigns partition 0 to a broker.
func placed(t kmsg.CreateTopicsRequestTopic, broker int32) kmsg.CreateTopicsRequestTopic {
	t.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{broker}}}
	return t
}

func deleteTopics(names ...string) *kmsg.DeleteTopicsRequest {
	r := kmsg.NewPtrDeleteTopicsRequest()
	r.TopicNames, r.TimeoutMillis = names, 30_000
	for _, name := range names {
		r.Topics = append(r.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &name})
	}
	return r
}

func deleteTopicOf(name *string, id [16]byte) *kmsg.DeleteTopicsRequest {
	r := deleteTopics()
	r.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: name, TopicID: id}}
	return r
}

func createPartitions(validate bool, topics ...kmsg.CreatePartitionsRequestTopic) *kmsg.CreatePartitionsRequest {
	r := kmsg.NewPtrCreatePartitionsRequest()
	r.Topics, r.ValidateOnly, r.TimeoutMillis = topics, validate, 30_000
	return r
}

// more requests a partition count, with the new partitions on the given brokers.
func more(name string, partitions int32, brokers ...int32) kmsg.CreatePartitionsRequestTopic {
	t := kmsg.NewCreatePartitionsRequestTopic()
	t.Topic, t.Count = name, partitions
	for _, b := range brokers {
		t.Assignment = append(t.Assignment, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: []int32{b}})
	}
	return t
}
