package kafka

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

func requestsByID(t *testing.T, uuid [16]byte) []kmsg.Request {
	fetch := fetchOne(18, anyEpoch)
	fetch.Topics[0].TopicID = uuid
	return []kmsg.Request{fetch, &kmsg.ProduceRequest{Version: 13, Acks: -1, Topics: []kmsg.ProduceRequestTopic{
		{TopicID: uuid, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: 1, Records: batchOf(t, 1)}}},
	}}}
}

func TestTopicIDs(t *testing.T) {
	allowed := newACLBroker(t, allowing(catalog.ResourceTopic)...)
	allowed.err = nil
	topic := allowed.state.Topic("ab").ID
	for name, c := range map[string]struct {
		broker aclBroker
		uuid   [16]byte
		code   int16
	}{
		"allowed":         {allowed, uuidOf(1, topic), codeNone},
		"denied":          {newACLBroker(t), uuidOf(1, topic), 29},
		"deleted":         {allowed, uuidOf(1, topic+1), codeUnknownTopicID},
		"another cluster": {allowed, uuidOf(2, topic), codeUnknownTopicID},
	} {
		for _, r := range requestsByID(t, c.uuid) {
			resp := reflect.ValueOf(sendAsAnn(t, c.broker, r))
			codes, echoed := codesIn(resp), resp.Elem().FieldByName("Topics").Index(0).FieldByName("TopicID").Interface()
			if slices.Max(codes) != c.code || echoed != c.uuid {
				t.Errorf("%s, %T: codes %v for topic %x", name, r, codes, echoed)
			}
		}
	}
}

// A denied topic is not reported as missing, which a tool could take for a successful deletion. Its
// name stays hidden from a client that may not describe it.
func TestDeniedTopicID(t *testing.T) {
	describe := allowing(catalog.ResourceTopic)[0]
	describe.Operation = catalog.OperationDescribe
	stranger, viewer := newACLBroker(t), newACLBroker(t, describe)
	stranger.err, viewer.err = nil, nil
	uuid := uuidOf(1, stranger.state.Topic("ab").ID)
	deletion := &kmsg.DeleteTopicsRequest{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: uuid}}}
	lookup := &kmsg.MetadataRequest{Version: 13, Topics: []kmsg.MetadataRequestTopic{{Topic: new(""), TopicID: uuid}}}
	for _, r := range append(requestsByID(t, uuid), deletion, lookup) {
		resp := sendAsAnn(t, stranger, r)
		text := string(resp.AppendTo(nil))
		named := strings.Contains(text, `"ab"`) || strings.Contains(text, "\x03ab")
		if codes := codesIn(reflect.ValueOf(resp)); slices.Max(codes) != 29 || named {
			t.Errorf("%T: codes %v in %q", r, codes, text)
		}
	}
	got := sendAsAnn(t, viewer, deletion).(*kmsg.DeleteTopicsResponse).Topics[0]
	if got.ErrorCode != 29 || orEmpty(got.Topic) != "ab" {
		t.Errorf("with permission to describe the topic: %+v", got)
	}
}

func TestLeaderHintsWithTopicIDs(t *testing.T) {
	b := &epochBroker{scripted: newScripted(t, nil), node: 2, term: 7}
	b.err = partitions.ErrNotLeader
	requests := requestsByID(t, uuidOf(1, b.state.Topic("ab").ID))
	fetch := roundTrip[*kmsg.FetchResponse](t, b, trio{}, requests[0])
	want := []kmsg.FetchResponseBroker{{NodeID: 1, Host: "host2", Port: 9}}
	if hint := fetch.Topics[0].Partitions[0].CurrentLeader; hint.LeaderID != 1 || !reflect.DeepEqual(fetch.Brokers, want) {
		t.Errorf("Fetch: %+v", fetch)
	}
	produce := roundTrip[*kmsg.ProduceResponse](t, b, trio{}, requests[1])
	if hint := produce.Topics[0].Partitions[0].CurrentLeader; hint.LeaderID != 1 || len(produce.Brokers) != 1 {
		t.Errorf("Produce: %+v", produce)
	}
}
