package native

import (
	"maps"
	"testing"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

func TestSettingsAreHiddenWithoutDescribeConfigs(t *testing.T) {
	b := newFakeBroker(t, topic("orders", 1))
	b.apply(catalog.Raise{Level: catalog.NewestLevel})
	c := newClientWith(t, b, permission{catalog.OperationRead, catalog.ResourceTopic},
		permission{catalog.OperationAlterConfigs, catalog.ResourceTopic})
	alter := func(name, value string) *protocol.AlterTopicResponse {
		req := &protocol.AlterTopicRequest{Topic: "orders", Settings: map[string]string{name: value}}
		return as[*protocol.AlterTopicResponse](t, c.roundTrip(req))
	}
	describe := func() *protocol.DescribeTopicResponse {
		return as[*protocol.DescribeTopicResponse](t, c.roundTrip(&protocol.DescribeTopicRequest{Topic: "orders"}))
	}
	if resp := alter("retention.ms", "86400000"); resp.SettingsHidden {
		t.Errorf("AlterTopic with describe-configs: %+v", resp)
	}
	if resp := describe(); resp.SettingsHidden || resp.Settings["retention.ms"] != "86400000" {
		t.Errorf("DescribeTopic with describe-configs: %+v", resp)
	}

	deny := permission{catalog.OperationDescribeConfigs, catalog.ResourceTopic}.rule()
	deny.Permission = catalog.PermissionDeny
	b.apply(catalog.PutRules{Rules: []catalog.Rule{deny}})
	if resp := describe(); !resp.SettingsHidden || len(resp.Settings)+len(resp.Inherited) > 0 {
		t.Errorf("DescribeTopic without describe-configs: %+v", resp)
	}
	resp := alter("max.message.bytes", "2MiB")
	if !resp.SettingsHidden || !maps.Equal(resp.Settings, map[string]string{"max.message.bytes": "2097152"}) {
		t.Errorf("AlterTopic without describe-configs: %+v", resp)
	}
	if settings := b.Catalog().Topic("orders").Settings; len(settings) < 2 {
		t.Errorf("hiding changed the catalog: %v", settings)
	}
}
