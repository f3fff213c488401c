package troupetest_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

func TestNewShareGroupReadsCommittedBacklog(t *testing.T) {
	for _, c := range []struct {
		isolation string
		want      []string
	}{{"", []string{"0", "1"}}, {"read_uncommitted", []string{"aborted", "0"}}} {
		b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
		seeds := []string{b.KafkaAddr()}
		p := franz(t, seeds, kgo.TransactionalID("p"))
		if err := p.BeginTransaction(); err != nil {
			t.Fatal(err)
		} else if err := p.ProduceSync(t.Context(), &kgo.Record{Topic: "jobs", Value: []byte("aborted")}).FirstErr(); err != nil {
			t.Fatal(err)
		} else if err := p.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
			t.Fatal(err)
		}
		produceJobs(t, seeds, 2, 1)
		if c.isolation != "" {
			shareAdmin{t, dialKafka(t, b).roundTrip}.set(catalog.QueueIsolationLevel, c.isolation, nil)
		}
		worker := franz(t, seeds, kgo.ShareGroup("q"), kgo.ConsumeTopics("jobs"), kgo.FetchMaxWait(10*time.Millisecond))
		var got []string
		for _, r := range franzReads(t, worker, 2)[:2] {
			got = append(got, string(r.Value))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("with the isolation level %q: got %q, want %q", c.isolation, got, c.want)
		}
	}
}

// Throwaway groups must not use up catalog.MaxConfigured.
func TestDeletedShareGroupLeavesNoSettings(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	a := shareAdmin{t, dialKafka(t, b).roundTrip}
	a.reset("jobs", nil)
	if !b.Inside().Catalog().QueueSettings("q").ReadCommitted {
		t.Error("the new group reads aborted records")
	}
	a.delete(nil)
	if left := b.Inside().Catalog().GroupSettings.At("q"); left != nil {
		t.Errorf("the deleted group has the settings %v", left)
	}
}
