package loss

import (
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

func TestOfAlteration(t *testing.T) {
	type topic = protocol.DescribeTopicResponse
	tier := func(t *topic) {
		t.Settings = map[string]string{"remote.storage.enable": "true", "remote.log.delete.on.disable": "true"}
		t.Partitions[0].Tier = &protocol.TierState{End: 170, Bytes: 3000, Segments: 1}
	}
	offline := func(t *topic) { t.Partitions[0] = protocol.DescribedPartition{LogStart: -1, HighWatermark: -1} }
	hide := func(t *topic) { t.SettingsHidden = true }
	inherit := func(t *topic) { t.Inherited = map[string]string{"retention.ms": "5"} }
	counter := Counter{Now: time.UnixMilli(1000), OffsetsAt: func(_ string, at time.Time, _ []int32) []protocol.ListedOffset {
		return map[int64][]protocol.ListedOffset{993: {{Offset: 140}}, 0: {{Offset: 100}}}[at.UnixMilli()]
	}}
	for _, c := range []struct {
		edit      func(*topic)
		set, want string
	}{
		{nil, "retention.ms=7", "40 of 100 records"},
		{nil, "retention.ms=9223372036854775807", ""},
		{nil, "retention.ms=8", "up to 100 of 100 records"}, // the lookup fails
		{nil, "retention.bytes=250", "about 75 of 100 records"},
		{nil, "retention.bytes=1000", ""},
		{tier, "retention.bytes=2000", "about 50 of 100 records"},
		{tier, "remote.storage.enable=false", "70 of 100 records"},
		{tier, "local.retention.ms=7", ""},
		{offline, "retention.ms=7", "0 of 0 records in topic t, and an unknown number in 1 unavailable partition"},
		{offline, "max.message.bytes=7", ""},
		{inherit, "retention.ms=7", "40 of 100 records"}, // it is longer, but ends the holds
		{inherit, "retention.ms=-1", ""},
		{hide, "retention.ms=7", "up to 40 of 100 records"},
		{hide, "cleanup.policy=delete", "up to 100 of 100 records"},
		{hide, "max.message.bytes=7", ""},
	} {
		described := &topic{Topic: "t", Partitions: []protocol.DescribedPartition{
			{Ready: true, LogStart: 100, HighWatermark: 200, Bytes: 1000, Segments: 4},
		}}
		if c.edit != nil {
			c.edit(described)
		}
		name, value, _ := strings.Cut(c.set, "=")
		l, err := counter.OfAlteration(described, map[string]string{name: value}, nil)
		if err != nil || l.None() != (c.want == "") || !strings.HasPrefix(l.String(), c.want) {
			t.Errorf("%s: got %q, %v; want %q", c.set, l, err, c.want)
		}
	}
	inheriting := &topic{
		Topic: "t", TopicID: catalog.FirstUserTopic, Inherited: map[string]string{"retention.ms": "9"},
		Partitions: []protocol.DescribedPartition{{Ready: true, LogStart: 100, HighWatermark: 200}},
	}
	l, err := counter.OfDefaults(inheriting, map[string]string{"log.retention.ms": "7"}, nil)
	if err != nil || !strings.HasPrefix(l.String(), "up to 40 of 100 records") {
		t.Errorf("a lower default: got %q, %v", l, err)
	}
}

func TestDurations(t *testing.T) {
	got := Durations(catalog.ScopeCluster.Settings(), map[string]string{
		"log.retention.ms": "7", "offsets.retention.minutes": "90", "log.local.retention.ms": "-1", "num.partitions": "7",
	})
	want := []string{"log.retention.ms=7 means 7 milliseconds", "offsets.retention.minutes=90 means 1 hour 30 minutes"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
