package troupetest_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/troupetest"
	"troupe/partitions/id"
)

func TestKafkaDenyRuleWithoutUsers(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("open", 1), troupetest.WithTopic("closed", 1))
	l := dialKafka(t, b)
	l.roundTrip(&kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "closed", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:*", Host: "*", Operation: kmsg.ACLOperationAll, PermissionType: kmsg.ACLPermissionTypeDeny,
	}}})
	records := oneRecordBatch(t, "a", id.Timestamp(time.Now().UnixMilli()))
	for topic, want := range map[string]int16{"open": 0, "closed": kerr.TopicAuthorizationFailed.Code} {
		resp := l.roundTrip(produceRequest(9, -1, topic, records)).(*kmsg.ProduceResponse)
		if got := resp.Topics[0].Partitions[0].ErrorCode; got != want {
			t.Errorf("producing to %s returned code %d, want %d", topic, got, want)
		}
	}
	var listed []string
	for _, topic := range l.roundTrip(&kmsg.MetadataRequest{Version: 9}).(*kmsg.MetadataResponse).Topics {
		listed = append(listed, *topic.Topic)
	}
	if !slices.Equal(listed, []string{"open"}) {
		t.Errorf("Metadata lists %v, want only open", listed)
	}
}
