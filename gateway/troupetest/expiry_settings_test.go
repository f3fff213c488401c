package troupetest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

func TestExpirySettingsOnBothPorts(t *testing.T) {
	b := troupetest.Start(t)
	c, l := b.Client(t), dialKafka(t, b)
	if err := setConfig(l, kmsg.ConfigResourceTypeBroker, "", catalog.OffsetsRetention, "43200"); err != nil {
		t.Fatal(err)
	}
	stored, err := c.ClusterSettings(t.Context(), map[string]string{catalog.TransactionalIDExpiration: "1h"}, nil)
	if err != nil || stored[catalog.OffsetsRetention] != "43200" {
		t.Fatalf("got %v, %v", stored, err)
	}
	_, all := configsOf(t, l, 4, kmsg.ConfigResourceTypeBroker, "")
	if got := all[catalog.TransactionalIDExpiration]; got.Value == nil || *got.Value != "3600000" || got.ReadOnly {
		t.Errorf("got %+v", got)
	}
}

func TestGroupsDescribeTheClustersDefault(t *testing.T) {
	const name, group = catalog.QueueDeliveryLimit, kmsg.ConfigResourceTypeGroupConfig
	l := dialKafka(t, troupetest.Start(t))
	if err := setConfig(l, kmsg.ConfigResourceTypeBroker, "", "group."+name, "9"); err != nil {
		t.Fatal(err)
	}
	if err := setConfig(l, group, "own", name, "3"); err != nil {
		t.Fatal(err)
	}
	_, all := configsOf(t, l, 4, group, "new")
	if got := all[name]; *got.Value != "9" || got.Source != kmsg.ConfigSourceDynamicDefaultBrokerConfig {
		t.Errorf("without a value of its own: %+v", got)
	}
	_, all = configsOf(t, l, 4, group, "own")
	if got := all[name]; *got.Value != "3" || len(got.ConfigSynonyms) != 3 {
		t.Errorf("with a value of its own: %+v", got)
	}
}
