package migrate

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
	"troupe/simulation/testenv"
)

// tieredSource is a migration from Troupe. The topic "orders" has two records, both in the bucket.
type tieredSource struct {
	*fixture
	broker *troupetest.Broker
	store  troupetest.Store
}

func newTieredSource(t *testing.T, target ...troupetest.Option) *tieredSource {
	testenv.Long(t)
	t.Parallel()
	s := new(tieredSource)
	s.broker = troupetest.Start(t, troupetest.WithStore(&s.store))
	s.fixture = connect(t, troupetest.Start(t, target...).Client(t), kgo.SeedBrokers(s.broker.KafkaAddr()))
	c := s.broker.Client(t)
	_, err := c.CreateTopic(s.ctx, "orders", 1, map[string]string{
		catalog.RemoteStorageEnable: "true", "local.retention.ms": "1", "segment.ms": "1",
	})
	s.must(err)
	s.produce("orders", "a", "b")
	s.awaitTiered(c)
	return s
}

func (s *tieredSource) awaitTiered(c *client.Client) {
	s.Helper()
	s.await("tier end 2", func() string {
		d, err := c.DescribeTopic(s.ctx, "orders")
		if err != nil || d.Partitions[0].Tier == nil {
			return fmt.Sprint("not tiered: ", err)
		}
		return fmt.Sprint("tier end ", d.Partitions[0].Tier.End)
	})
}

func TestTieredTopicWithoutABucket(t *testing.T) {
	s := newTieredSource(t)
	plan, err := s.Plan(s.ctx)
	s.must(err)
	const dropped = "remote.storage.enable=true is not copied: the target has no bucket"
	if !strings.Contains(fmt.Sprint(plan.NotCopied), dropped) || len(plan.Problems) > 0 {
		t.Errorf("the plan has %q and the problems %q", plan.NotCopied, plan.Problems)
	}
	s.must(s.copyOnce(RunOptions{}))
	s.await(dropped, s.warned)
	s.expect(s.log("orders", 0), "0..2 0:a 1:b")
	s.expectEqual()
}

func TestMirrorStaysTiered(t *testing.T) {
	s := newTieredSource(t, troupetest.WithStore(new(troupetest.Store)))
	s.must(s.copyOnce(RunOptions{}))
	s.awaitTiered(s.Target)
	s.expectEqual()

	// The source deletes only what it has uploaded, which may be less than the target has.
	_, err := s.broker.Client(t).AlterTopic(s.ctx, "orders", map[string]string{
		catalog.RemoteStorageEnable: "false", "remote.log.delete.on.disable": "true", "max.message.bytes": "5000",
	}, nil)
	s.must(err)
	exports, err := s.exportTopics(s.ctx, []Topic{{Name: "orders"}})
	s.must(err)
	s.must(s.syncSettings(s.ctx, exports["orders"], s.targetTopic("orders")))
	if got := s.targetTopic("orders").Settings; got[catalog.RemoteStorageEnable] != "true" || got["max.message.bytes"] != "5000" {
		t.Errorf("the mirror has the settings %v", got)
	}
}

// fetchCounter calls a function after each fetch of a Kafka client.
type fetchCounter func()

func (f fetchCounter) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	if key == 1 {
		f()
	}
}

// Empty responses mean the end of a compacted topic, but not that of a tiered one.
func TestVerifyWaitsForTheSourcesDownloads(t *testing.T) {
	s := newTieredSource(t)
	s.must(s.copyOnce(RunOptions{}))
	s.broker.Restart(t) // which empties its cache
	s.store.Hold(troupetest.StoreGet)
	var fetches atomic.Int32
	connect(t, s.Target, kgo.SeedBrokers(s.broker.KafkaAddr()), kgo.WithHooks(fetchCounter(func() {
		if s.store.Held() > 0 && fetches.Add(1) == 4 {
			s.store.Release()
		}
	}))).expectEqual()
}
