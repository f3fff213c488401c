package migrate

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"troupe/partitions/catalog"
)

func TestPlanNamesBrokerSettingsThatDiffer(t *testing.T) {
	source := map[string]string{
		catalog.InitialRebalanceDelay: "3000", catalog.TransactionMaxTimeout: "86400000",
		"group.share.delivery.count.limit": "9",
	}
	f := newFixture(t, kfake.BrokerConfigs(source))
	before := fmt.Sprint(f.planned().Warnings)
	f.ok(f.Target.ClusterSettings(f.ctx, source, nil))
	after := fmt.Sprint(f.planned().Warnings)
	for name, value := range source {
		if strings.Count(before, "--set "+name+"="+value) != 1 || strings.Contains(after, name) {
			t.Errorf("%s: the warnings are %s, and with the same value %s", name, before, after)
		}
	}
}

func TestStandbyQueuesKeepTheSourcesDefaults(t *testing.T) {
	f, source := newStandby(t)
	// Without a default in the cluster, a new queue would store a limit of its own.
	f.ok(source.ClusterSettings(f.ctx, map[string]string{"group.share.delivery.count.limit": "20"}, nil))
	f.ok(source.CreateQueue(f.ctx, "mail", []string{"orders"}, nil))
	for _, limit := range []string{"20", "30", "20"} { // the target's default stays at the first value
		f.ok(source.ClusterSettings(f.ctx, map[string]string{"group.share.delivery.count.limit": limit}, nil))
		f.must(f.copyOnce(RunOptions{}))
		q, err := f.Target.DescribeQueue(f.ctx, "mail")
		f.must(err)
		f.expect(q.Settings[catalog.QueueDeliveryLimit]+q.Defaults[catalog.QueueDeliveryLimit], limit)
	}
	f.must(f.cutOverWith(CutoverOptions{}))
}
