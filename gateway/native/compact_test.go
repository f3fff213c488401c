package native

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// addCompactedTopic creates a topic with cleanup.policy=compact.
func (b *fakeBroker) addCompactedTopic(t *testing.T, name string, partitions int32) {
	create := topic(name, partitions)
	create.Placements = catalog.PlaceOn(partitions, testNode)
	create.Settings = map[string]string{catalog.CleanupPolicy: "compact"}
	if r := b.apply(create); r.Err != nil {
		t.Fatal(r.Err)
	}
}

func TestCompact(t *testing.T) {
	var log bytes.Buffer
	b := newFakeBroker(t, topic("orders", 3))
	c := newSessionClient(t, b, exchange.Limits{})
	c.produced("orders", 1, batchOf(t, "x", 4, testStart))
	b.fail(id.Partition{Topic: catalog.FirstUserTopic, Number: 2}, partitions.ErrNotReady)
	audit := access.NewAudit(slog.New(slog.NewJSONHandler(&log, nil)))
	c.session.broker = exchange.Audited(b, (&access.Policy{Audit: audit}).Begin(access.Peer{Certificate: "ann"}))
	// The policy was set through another broker a moment ago.
	b.unapplied = []catalog.Command{
		catalog.AlterTopic{Topic: catalog.FirstUserTopic, Set: map[string]string{catalog.CleanupPolicy: "compact"}},
	}
	got := as[*protocol.CompactResponse](t, c.roundTrip(&protocol.CompactRequest{Topic: "orders", Partitions: []int32{2, 1, 1}})).Partitions
	if len(got) != 2 || got[0] != (protocol.CompactedPartition{Partition: 1, Point: 4}) ||
		codeOf(got[1].Err) != protocol.CodeNotReady || got[1].Point != protocol.NoOffset {
		t.Errorf("got %+v", got)
	}
	if text := log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, `"topic":"orders","partition":1,"point":4`) {
		t.Errorf("the audit log has %q", text)
	}
	if all := as[*protocol.CompactResponse](t, c.roundTrip(&protocol.CompactRequest{Topic: "orders"})); len(all.Partitions) != 3 {
		t.Errorf("all partitions: %+v", all)
	}
}

func TestCompactExplainsWhyItCannot(t *testing.T) {
	legacy := topic("legacy", 1)
	legacy.Placements = catalog.PlaceOn(1, testNode)
	legacy.Settings = map[string]string{catalog.RetentionBytes: "9223372036854775807"}
	b := newUnraisedBroker(t, topic("plain", 1))
	b.apply(catalog.Raise{Level: catalog.Retention})
	b.apply(legacy)
	b.apply(catalog.Raise{Level: catalog.MinLevel})
	b.addCompactedTopic(t, "state", 1)
	c := newSessionClient(t, b, exchange.Limits{})
	expect := func(req protocol.CompactRequest, code protocol.Code, text string) {
		t.Helper()
		if err := c.roundTrip(&req).err; codeOf(err) != code || !strings.Contains(err.Message, text) {
			t.Errorf("%+v: got %v, want %v with %q", req, err, code, text)
		}
	}
	expect(protocol.CompactRequest{Topic: "plain"}, protocol.CodeNotCompacted, "does not include compact")
	expect(protocol.CompactRequest{Topic: "legacy"}, protocol.CodeNotCompacted, "confirm the policy with `troupe topic alter legacy")
	expect(protocol.CompactRequest{Topic: "state", Partitions: []int32{0, 1}}, protocol.CodeUnknownTopic, "partition 1")
	expect(protocol.CompactRequest{Topic: "__catalog"}, protocol.CodeInvalidTopicName, "internal")
}

func TestDescribeTopicSelectsPartitions(t *testing.T) {
	b := newFakeBroker(t)
	b.addCompactedTopic(t, "state", 4)
	c := newSessionClient(t, b, exchange.Limits{})
	for _, replicas := range []bool{false, true} {
		req := &protocol.DescribeTopicRequest{Topic: "state", First: 1, Limit: 2, Replicas: replicas}
		got := as[*protocol.DescribeTopicResponse](t, c.roundTrip(req))
		if p := got.Partitions; !got.Compacted || got.PartitionCount != 4 || len(p) != 2 || p[1].Partition != 2 ||
			p[1].Compaction == nil || (p[1].Members[0].Compaction != nil) != replicas {
			t.Errorf("%+v: got %+v", req, got)
		}
	}
	beyond := as[*protocol.DescribeTopicResponse](t, c.roundTrip(&protocol.DescribeTopicRequest{Topic: "state", First: 9}))
	if len(beyond.Partitions) > 0 {
		t.Errorf("beyond the last partition: %+v", beyond)
	}
}

func TestRecordsOfADescribedPartition(t *testing.T) {
	const recovered = partitions.InheritedOffsets
	for _, row := range []struct {
		start, compacted, end id.Offset
		want                  int64
	}{
		{-1, 0, -1, 0}, {5, 0, 20, 15}, {0, 100, 120, 30}, {97, 100, 120, 23}, {110, 100, 120, 10},
		{0, 100, recovered + 120, 30}, {0, recovered + 100, recovered + 120, 30},
	} {
		p := protocol.DescribedPartition{
			LogStart: row.start, HighWatermark: row.end, Compaction: &protocol.CompactionState{End: row.compacted},
		}
		if row.compacted > 0 {
			p.Compaction.Records = 10
		}
		if got := p.Records(); got != row.want {
			t.Errorf("%+v: got %d records", row, got)
		}
	}
}
