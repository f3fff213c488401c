package console

import (
	"sync"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

// A download that outlasts a fetch must not look like the end of the partition.
func TestPagesWaitForDownloads(t *testing.T) {
	t.Parallel()
	store := new(troupetest.Store)
	b := troupetest.Start(t, troupetest.WithStore(store))
	s, c := serveConsole(t, b), b.Client(t)
	_, err := c.CreateTopic(t.Context(), "events", 1, map[string]string{
		"remote.storage.enable": "true", "local.retention.ms": "1", "segment.ms": "1",
	})
	must(t, err)
	must(t, c.ProduceSync(t.Context(), &client.Record{Topic: "events", Value: []byte("an old record")}))
	ticks, deadline := time.NewTicker(20*time.Millisecond), time.Now().Add(testTimeout)
	defer ticks.Stop()
	for tiered := false; !tiered; <-ticks.C {
		d, err := c.DescribeTopic(t.Context(), "events")
		must(t, err)
		if tiered = d.Partitions[0].Tier != nil && d.Partitions[0].Tier.End == 1; time.Now().After(deadline) {
			t.Fatal("the record was not uploaded")
		}
	}
	store.Hold(troupetest.StoreGet)
	defer time.AfterFunc(time.Second, store.Release).Stop()
	var pages sync.WaitGroup
	for _, path := range []string{"/records", "/records/0-0"} {
		pages.Go(func() { expectPage(t, s.URL+"/topics/events"+path, nil, 200, "an old record") })
	}
	pages.Wait()
}
