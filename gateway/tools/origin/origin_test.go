package origin

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/troupetest"
)

func TestOfTroupeAgreesWithTheKafkaPort(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("t", 1))
	kafka, err := kgo.NewClient(kgo.SeedBrokers(b.KafkaAddr()))
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), kafka)
	if err != nil {
		t.Fatal(err)
	}
	state := b.Inside().Catalog()
	if got, want := OfTroupe(state.Cluster, state.Topic("t").ID, "t"), Of(*resp.ClusterID, resp.Topics[0].TopicID, "t"); got != want {
		t.Errorf("got %x, want %x", got, want)
	}
}
