package kafka

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
)

// The response must name topics without partitions too, even if they follow one whose partition
// fails at once.
func TestTopicsWithoutPartitionsAreAnswered(t *testing.T) {
	produce := func(name string, partitions int) kmsg.ProduceRequestTopic {
		return kmsg.ProduceRequestTopic{Topic: name, Partitions: make([]kmsg.ProduceRequestTopicPartition, partitions)}
	}
	list := func(name string, partitions int) kmsg.ListOffsetsRequestTopic {
		return kmsg.ListOffsetsRequestTopic{Topic: name, Partitions: make([]kmsg.ListOffsetsRequestTopicPartition, partitions)}
	}
	for _, wanted := range [][]string{{"first", "second"}, {"second"}} {
		produced, listed := &kmsg.ProduceRequest{Version: 8, Acks: 1}, &kmsg.ListOffsetsRequest{Version: 5}
		for _, name := range wanted {
			n := map[string]int{"first": 1}[name]
			produced.Topics, listed.Topics = append(produced.Topics, produce(name, n)), append(listed.Topics, list(name, n))
		}
		for _, r := range []kmsg.Request{produced, listed} {
			s, shared, frames := newTestSession(newStubBroker(t, partitions.ErrNotLeader))
			if _, err := s.Take(kmsg.NewRequestFormatter().AppendRequest(nil, r, 7)[4:], shared.Bytes.Hold(), time.Time{}); err != nil {
				t.Fatal(err)
			}
			resp := r.ResponseKind()
			if err := resp.ReadFrom((*frames)[0].Payload()[4:]); err != nil {
				t.Fatal(err)
			}
			var names []string
			switch a := resp.(type) {
			case *kmsg.ProduceResponse:
				for _, topic := range a.Topics {
					names = append(names, topic.Topic)
				}
			case *kmsg.ListOffsetsResponse:
				for _, topic := range a.Topics {
					names = append(names, topic.Topic)
				}
			}
			if !slices.Equal(names, wanted) {
				t.Errorf("%s: the answer names %q, asked for were %q", kmsg.NameForKey(r.Key()), names, wanted)
			}
		}
	}
}
