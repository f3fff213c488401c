package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/internal/activity"
	"troupe/gateway/protocol"
)

func TestIdleFetchSessionStaysAReader(t *testing.T) {
	b := newLeader(t, 3)
	tracker := activity.NewTracker(func() time.Duration { return b.Now().Elapsed })
	c := connect(t, b, newCache(8), "ann")
	c.conn.cfg.Activity = tracker.NewConn("10.0.0.7")
	c.subscribe(3)
	for range 20 {
		*b.waited += time.Minute
		c.fetch("", 0)
	}
	got := tracker.Report(&protocol.ListClientsRequest{Topic: "ab"}, b.state).Clients
	if len(got) != 1 || len(got[0].Reads) != 1 || got[0].Reads[0].IdleMillis != 0 {
		t.Errorf("listed %+v", got)
	}
}

func TestFirstError(t *testing.T) {
	for _, a := range apis {
		if code, _ := firstError(kmsg.ResponseForKey(a.key)); code != codeNone {
			t.Errorf("an empty %s response has the error %d", a.name, code)
		}
	}
	for _, r := range []kmsg.Response{
		&kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{
			{Partitions: []kmsg.MetadataResponseTopicPartition{{ErrorCode: 5}}}, {Topic: new("b"), ErrorCode: 3},
		}},
		&kmsg.OffsetCommitResponse{Topics: []kmsg.OffsetCommitResponseTopic{
			{Topic: "a"}, {Topic: "b", Partitions: []kmsg.OffsetCommitResponseTopicPartition{{}, {ErrorCode: 3}, {}}},
		}},
	} {
		if code, topic := firstError(r); code != 3 || topic != "b" {
			t.Errorf("%T: error %d of topic %q", r, code, topic)
		}
	}
}
