package console

import (
	"errors"
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
)

// awaitTexts waits until a page has all the texts. A text that starts with ! must not appear.
func awaitTexts(t *testing.T, address string, texts ...string) {
	t.Helper()
	ticks := time.NewTicker(20 * time.Millisecond)
	defer ticks.Stop()
	for began := time.Now(); ; <-ticks.C {
		_, body, _ := get(t, address)
		missing := ""
		for _, text := range texts {
			if bare, never := strings.CutPrefix(text, "!"); strings.Contains(body, bare) == never {
				missing = text
			}
		}
		if missing == "" {
			return
		} else if time.Since(began) > testTimeout {
			t.Fatalf("GET %s does not match %q:\n%s", address, missing, body)
		}
	}
}

// TestTieredTopic follows an upload through an outage of the store, and browses the tiered record.
func TestTieredTopic(t *testing.T) {
	t.Parallel()
	store := new(troupetest.Store)
	store.Fail(troupetest.StoreAll, errors.New("<b>connection refused"))
	b := troupetest.Start(t, troupetest.WithStore(store), troupetest.WithTopic("plain", 1))
	s, c := serveConsole(t, b), b.Client(t)
	_, err := c.CreateTopic(t.Context(), "events", 1, map[string]string{
		"remote.storage.enable": "true", "local.retention.ms": "1", "segment.ms": "1", "segment.bytes": "1048576",
	})
	must(t, err)
	must(t, c.ProduceSync(t.Context(), &client.Record{Topic: "events", Value: []byte("an old record")}))
	topic := s.URL + "/topics/events"
	awaitTexts(t, topic, ">failing<", "&lt;b&gt;connection refused", "<dt>Tiered size</dt><dd>0 B<",
		`<dt>Upload backlog</dt><dd class="warn">`, `!<dd class="warn">0 B<`, "<code>local.retention.bytes</code></th>")
	awaitTexts(t, s.URL+"/", "&lt;b&gt;connection refused", "1 MiB waiting for upload")

	store.Fail(0, nil)
	awaitTexts(t, topic, ">ok<", "!connection refused", "!<dt>Tiered size</dt><dd>0 B<", "<dt>Upload backlog</dt><dd>0 B<")
	awaitTexts(t, s.URL+"/", "!connection refused")
	expectPage(t, topic+"/records", nil, 200, "an old record")
	expectPage(t, s.URL+"/topics/plain", nil, 200, "<dt>Size</dt>", "!Tiered", "!<code>local.retention.bytes</code></th>")
	expectPage(t, s.URL+"/topics", nil, 200, "events</a> <small>tiered: ", "!tiered: 0 B", "plain</a></th>")
	expectPage(t, topic, nil, 200, "Bucket: <code>s3://")
	addUser(t, b, "ann", "read topic:events")
	expectPage(t, topic, as("ann"), 200, "Tiered storage", "!Bucket:")
}

func TestFailingTieredPartitionsComeFirst(t *testing.T) {
	topic := &protocol.DescribeTopicResponse{}
	for n := range int32(maxRows + 2) {
		topic.Partitions = append(topic.Partitions,
			protocol.DescribedPartition{Partition: n, Ready: true, Tier: &protocol.TierState{Bytes: 10, Backlog: 1}})
	}
	topic.Partitions[maxRows].Tier.Problem = "access denied"
	topic.Partitions[maxRows+1] = protocol.DescribedPartition{Partition: maxRows + 1}
	got := tieringOf(topic)
	if got.More != 2 || got.Bytes != 10*(maxRows+1) || got.Backlog != maxRows+1 || got.Failing != 1 ||
		got.Rows[0].Word != "offline" || got.Rows[1].Word != "failing" || got.Rows[2].Partition != 0 {
		t.Errorf("%+v", got)
	}
}
