package topic

import (
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// TestCreatedIsNotUsable checks the reason given for a new topic that is not writable yet.
func TestCreatedIsNotUsable(t *testing.T) {
	topic := &protocol.DescribeTopicResponse{Topic: "pets", Partitions: []protocol.DescribedPartition{{Leader: 1}, {Partition: 1, Leader: 2}, {Partition: 2}}}
	cluster := &protocol.DescribeClusterResponse{Self: 1, Nodes: []protocol.ClusterNode{{Node: 1, Alive: true}, {Node: 2}, {Node: 3}}}
	if got := leaderlessText(topic, cluster); got != "2 of 3 partitions have no leader yet: 2 of 3 brokers are down" {
		t.Error(got)
	}
	topic.Partitions = topic.Partitions[:1]
	if got := leaderlessText(topic, cluster); got != "" {
		t.Errorf("of one that can be written: %q", got)
	}
	var out strings.Builder
	s := &cli.Session{Session: terminal.Session{Out: &out, Output: "table"}}
	if err := printCreatedTopic(s, catalog.CreateTopic{Name: "pets", Partitions: 3}, "created", "t16", "2 of 3 partitions have no leader yet", false); err != nil ||
		out.String() != "created topic pets with 3 partitions; 2 of 3 partitions have no leader yet\n" {
		t.Errorf("%v %q", err, &out)
	}
}

// TestRecordsOfWhoIsAway checks that the record count is a lower bound while a partition is
// offline.
func TestRecordsOfWhoIsAway(t *testing.T) {
	seen := protocol.DescribedPartition{HighWatermark: 1200, Ready: true}
	topic := &protocol.DescribeTopicResponse{Partitions: []protocol.DescribedPartition{seen}}
	if got := recordsText(topic); got != "1,200 records" {
		t.Error(got)
	}
	follower := &protocol.DescribeTopicResponse{Partitions: []protocol.DescribedPartition{{HighWatermark: 1200}}}
	if got := recordsText(follower); got != "at least 1,200 records" {
		t.Error(got)
	}
	topic.Partitions = append(topic.Partitions, protocol.DescribedPartition{LogStart: -1, HighWatermark: -1})
	if got := recordsText(topic); got != "at least 1,200 records" {
		t.Error(got)
	}
}

func TestCreateSpellsOutBareDurations(t *testing.T) {
	for value, want := range map[string]string{"30": "note: retention.ms=30 means 30 milliseconds\n", "30d": "", "-1": ""} {
		var notes strings.Builder
		noteBareDurations(&cli.Session{Session: terminal.Session{Problems: &notes}}, map[string]string{"retention.ms": value})
		if notes.String() != want {
			t.Errorf("for %s, got %q, want %q", value, &notes, want)
		}
	}
}
