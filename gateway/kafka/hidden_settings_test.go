package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
)

// creating is a broker whose CreateTopic succeeds.
type creating struct{ aclBroker }

func (b creating) CreateTopic(c catalog.CreateTopic, done func(*catalog.Topic, error)) {
	done(c.Preview(b.Catalog(), 1))
}

func TestCreateTopicsHidesSettingsWithoutDescribeConfigs(t *testing.T) {
	for operation, hidden := range map[catalog.Operation]bool{catalog.OperationCreate: true, catalog.OperationAll: false} {
		b := newACLBroker(t, catalog.Rule{
			Resource: catalog.ResourceTopic, Pattern: catalog.PatternLiteral, Name: "new", Principal: "User:ann",
			Host: "*", Operation: operation, Permission: catalog.PermissionAllow,
		})
		req := kmsg.NewPtrCreateTopicsRequest()
		req.Version = 7
		req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "new", NumPartitions: 1, ReplicationFactor: 1}}
		got := sendAsAnn(t, creating{b}, req).(*kmsg.CreateTopicsResponse).Topics[0]
		if got.ErrorCode != 0 || (got.ConfigErrorCode == 29) != hidden || (len(got.Configs) == 0) != hidden ||
			(got.NumPartitions == -1) != hidden {
			t.Errorf("with the permission %v: %+v", operation, got)
		}
	}
}
