package answers

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func metadataScene() scene {
	return scene{name: "metadata", topics: []topic{{name: "orders", partitions: 2}, {name: "pets", partitions: 1}}, requests: []sceneRequest{
		{"all topics", span(0, 13), allMetadata()},
		{"no topics", span(0, 13), noMetadata()},
		{"one topic", span(0, 13), metadata("orders")},
		{"two topics", span(0, 13), metadata("pets", "orders")},
		{"one topic twice", span(4, 13), metadata("orders", "orders")},
		{"a topic that is not there", span(4, 13), metadata("nowhere")},
		{"one of two that is not there", span(4, 13), metadata("nowhere", "orders")},
		{"a name that is none", span(4, 13), metadata("not a name")},
		{"an empty name", span(4, 13), metadata("")},
		{"a dot", span(4, 13), metadata(".")},
		{"a name of 249 letters", []int16{12}, metadata(strings.Repeat("n", 249))},
		{"a name of 250 letters", []int16{12}, metadata(strings.Repeat("n", 250))},
		{"a topic by its id", span(10, 13), metadataOf(idOf("orders"))},
		{"an unknown topic id", span(10, 13), metadataOf([16]byte{15: 7})},
		{"an id beside an empty name", span(12, 13), alsoNamed("", metadataOf(idOf("orders")))},
		{"an id beside another name", span(12, 13), alsoNamed("pets", metadataOf(idOf("orders")))},
		{"an unknown id beside a name", span(12, 13), alsoNamed("pets", metadataOf([16]byte{15: 7}))},
		{"what may be done", span(8, 13), operations(metadata("orders"))},
		{"a topic that is auto-created", []int16{0, 3}, creating(metadata("made-0"))},
		{"another topic that is auto-created", []int16{12}, creating(metadata("made-12"))},
		{"a topic that cannot be made", span(4, 13), creating(metadata("not a name"))},
		{"a topic that has been made", []int16{0, 12}, metadata("made-0")},
	}}
}

func metadata(names ...string) *kmsg.MetadataRequest {
	r := noMetadata()
	for _, name := range names {
		t := kmsg.NewMetadataRequestTopic()
		t.Topic = &name
		r.Topics = append(r.Topics, t)
	}
	return r
}

func metadataOf(id [16]byte) *kmsg.MetadataRequest {
	r := noMetadata()
	t := kmsg.NewMetadataRequestTopic()
	t.TopicID = id
	r.Topics = append(r.Topics, t)
	return r
}

func alsoNamed(name string, r *kmsg.MetadataRequest) *kmsg.MetadataRequest {
	r.Topics[0].Topic = &name
	return r
}

func allMetadata() *kmsg.MetadataRequest { return kmsg.NewPtrMetadataRequest() }

func noMetadata() *kmsg.MetadataRequest {
	r := kmsg.NewPtrMetadataRequest()
	r.Topics = []kmsg.MetadataRequestTopic{}
	return r
}

func creating(r *kmsg.MetadataRequest) *kmsg.MetadataRequest {
	r.AllowAutoTopicCreation = true
	return r
}

func operations(r *kmsg.MetadataRequest) *kmsg.MetadataRequest {
	r.IncludeClusterAuthorizedOperations, r.IncludeTopicAuthorizedOperations = true, true
	return r
}
