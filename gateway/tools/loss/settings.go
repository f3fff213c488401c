package loss

import (
	"maps"
	"slices"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Settings returns a topic with the described topic's settings, as the catalog would have it.
func Settings(t *protocol.DescribeTopicResponse) *catalog.Topic {
	known := &catalog.Topic{
		Name: id.Topic(t.Topic), Settings: t.Settings, Inherited: t.Inherited, LegacyPolicy: t.LegacyPolicy,
		Level: t.Level, Compactable: true, Tiered: t.Settings[catalog.RemoteStorageEnable] == "true",
	}
	for _, p := range t.Partitions {
		known.Partitions = append(known.Partitions, catalog.Assignment{Replicas: make([]partitions.Placed, len(p.Replicas))})
		known.Tiered = known.Tiered || p.Tier != nil
	}
	return known
}

// Counter counts the records that settings would delete.
type Counter struct {
	Now time.Time
	// OffsetsAt looks up a time in some partitions. It omits those for which that fails.
	OffsetsAt func(topic string, at time.Time, partitions []int32) []protocol.ListedOffset
}

// OfAlteration returns the loss if a topic's settings are changed. It returns catalog.ErrProtected
// if the topic would reject that. Invalid settings lose nothing.
func (c Counter) OfAlteration(t *protocol.DescribeTopicResponse, set map[string]string, unset []string) (Loss, error) {
	// The effect of a new limit is known even if the old settings are not.
	others := slices.DeleteFunc(slices.Collect(maps.Keys(set)), func(name string) bool {
		return name == catalog.RetentionMillis || name == catalog.RetentionBytes
	})
	if t.SettingsHidden && slices.ContainsFunc(append(others, unset...), catalog.CanTighten) {
		l := OfTopic(t)
		l.Estimate = upTo
		return l, nil
	}
	if after, err := Settings(t).Altered(set, unset); err == nil {
		return c.ofChange(t, after)
	}
	return Loss{}, nil
}

// ChangesDefaults reports whether a change of cluster settings could make any topic delete more.
func ChangesDefaults(set map[string]string, unset []string) bool {
	return slices.ContainsFunc(catalog.Settings(), func(s catalog.Setting) bool {
		_, isSet := set[s.Synonym]
		return catalog.CanTighten(s.Name) && (isSet || slices.Contains(unset, s.Synonym))
	})
}

// OfDefaults is OfAlteration for valid cluster settings for which ChangesDefaults is true.
func (c Counter) OfDefaults(t *protocol.DescribeTopicResponse, set map[string]string, unset []string) (Loss, error) {
	if t.SettingsHidden {
		l := OfTopic(t)
		l.Estimate = upTo
		return l, nil
	}
	after, defaults := Settings(t), map[string]string{}
	_, after.InheritsRetention = t.Inherited[catalog.RetentionMillis]
	for _, s := range catalog.Settings() {
		if value, ok := t.Inherited[s.Name]; ok && !slices.Contains(unset, s.Synonym) {
			defaults[s.Synonym] = value
		}
		if value, ok := set[s.Synonym]; ok {
			defaults[s.Synonym], _ = s.Canonical(value)
		}
	}
	after.ID = t.TopicID
	return c.ofChange(t, after.WithDefaults(defaults))
}

// OfResuming returns the loss if a restored topic's suspended retention and compaction resume.
func (c Counter) OfResuming(t *protocol.DescribeTopicResponse) Loss {
	d := new(catalog.Topic).Tightening(Settings(t))
	d.Compaction = d.Compaction && t.Mirror == "" // a mirror has been compacted all along
	d.Retention.Inherited = d.Retention.ByAge && Settings(t).Effective().Retention.Inherited
	return c.count(t, d)
}

func (c Counter) ofChange(t *protocol.DescribeTopicResponse, after *catalog.Topic) (Loss, error) {
	before := Settings(t)
	if err := before.CheckProtection(after); err != nil {
		return Loss{}, err
	}
	d := before.Tightening(after)
	if before.EndsHolds(after) {
		d.Retention.ByAge, d.Retention.Millis = true, after.Effective().Retention.Millis
	}
	d.Retention.Inherited = d.Retention.ByAge && after.Effective().Retention.Inherited
	return c.count(t, d), nil
}

func (c Counter) count(t *protocol.DescribeTopicResponse, d catalog.Tightening) Loss {
	l := OfTopic(t)
	switch {
	case d == catalog.Tightening{}:
		return Loss{}
	case d.Compaction: // only reading all keys could tell
		l.Estimate = upTo
		return l
	case d.Retention.BySize:
		l.Estimate = about
	}
	starts := c.startsByAge(t, d.Retention)
	l.Records = 0
	for i := range t.Partitions {
		p := &t.Partitions[i]
		if p.Records() == 0 {
			continue
		}
		start, found := starts[p.Partition]
		if d.Retention.ByAge && !found {
			start, l.Estimate = p.HighWatermark, upTo
		}
		if d.Discard && p.Tier != nil {
			start = max(start, p.Tier.End)
		}
		// Inherited retention spares backfilled records and unfinished jobs.
		if p.Compaction != nil || t.SettingsHidden || d.Retention.Inherited && start > p.LogStart {
			l.Estimate = upTo
		}
		l.Records += min(p.Records(), max(p.Gaps.Count(p.LogStart, max(start, p.LogStart)), beyondSize(p, d.Retention)))
	}
	return l
}

// startsByAge returns the first offset that each partition would keep.
func (c Counter) startsByAge(t *protocol.DescribeTopicResponse, r partitions.Retention) map[int32]id.Offset {
	var numbers []int32
	for i := range t.Partitions {
		if p := &t.Partitions[i]; p.Ready && p.Records() > 0 {
			numbers = append(numbers, p.Partition)
		}
	}
	if !r.ByAge || len(numbers) == 0 {
		return nil
	}
	starts := map[int32]id.Offset{}
	for _, p := range c.OffsetsAt(t.Topic, time.UnixMilli(max(0, c.Now.UnixMilli()-r.Millis)), numbers) {
		if p.Err == nil {
			starts[p.Partition] = p.Offset
		}
	}
	return starts
}

// beyondSize estimates the records that exceed a size limit, as if all had the same size.
func beyondSize(p *protocol.DescribedPartition, r partitions.Retention) int64 {
	bytes, segments := p.Bytes, p.Segments
	if p.Tier != nil {
		bytes, segments = bytes+p.Tier.Bytes, segments+p.Tier.Segments
	}
	if p.Compaction != nil {
		segments += p.Compaction.Segments
	}
	if !r.BySize || bytes <= r.Bytes || segments <= 1 { // the newest segment always stays
		return 0
	}
	return max(1, int64(float64(p.Records())*float64(bytes-r.Bytes)/float64(bytes)))
}
