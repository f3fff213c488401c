package main

import (
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

// jsonTopic is a topic as --output json describes it.
type jsonTopic struct {
	Topic      string          `json:"topic"`
	ID         string          `json:"id"`
	Created    string          `json:"created"`
	Records    int64           `json:"records"`
	Bytes      int64           `json:"bytes"`
	Settings   []jsonSetting   `json:"settings"`
	Partitions []jsonPartition `json:"partitions"`
	// SettingsHidden reports that the user may not read the settings. Settings is then empty.
	SettingsHidden bool `json:"settings_hidden"`
	Compacted      bool `json:"compacted"`
	// TieredBytes is the size in the object store, which Bytes does not include.
	TieredBytes int64 `json:"tiered_bytes"`
}

type jsonSetting struct {
	Name   string `json:"name"`
	Value  string `json:"value"`
	Unit   string `json:"unit"`
	Range  string `json:"range"`
	Chosen bool   `json:"chosen"`
	// Inherited is set for a value that comes from a default of the cluster.
	Inherited bool `json:"inherited,omitempty"`
}

func jsonSettingsOf(values []catalog.Value) (all []jsonSetting) {
	for _, v := range values {
		all = append(all, jsonSetting{v.Name, v.Value, v.Unit, v.Range, v.Chosen, v.Inherited})
	}
	return all
}

type jsonPartition struct {
	Partition     int32           `json:"partition"`
	Leader        string          `json:"leader"`
	Replicas      []string        `json:"replicas"`
	Role          string          `json:"role"`
	Ready         bool            `json:"ready"`
	Term          uint64          `json:"term"`
	LogStart      int64           `json:"log_start"`
	HighWatermark int64           `json:"high_watermark"`
	Bytes         int64           `json:"bytes"`
	Problem       string          `json:"problem,omitempty"`
	CutOff        bool            `json:"cut_off,omitempty"`
	Assigned      int64           `json:"assigned"`
	Settled       bool            `json:"settled"`
	Members       []jsonMember    `json:"members"`
	Recoveries    []jsonRecovery  `json:"recoveries,omitempty"`
	Compaction    *jsonCompaction `json:"compaction,omitempty"`
	Tier          *jsonTier       `json:"tier,omitempty"`
	jsonPartitionTransactions
}

// jsonMember is one replica of a partition that is assigned or still a member.
type jsonMember struct {
	Replica uint64 `json:"replica"`
	Node    string `json:"node"`
	Role    string `json:"role"`
	State   string `json:"state,omitempty"`
	Match   uint64 `json:"match,omitempty"`
	Lacks   *int64 `json:"lacks"` // the lag in records; null if unknown

	Compaction *jsonCompaction `json:"compaction,omitempty"`
}

// settingsOf returns a catalog.Topic with the fields that are needed to list its settings.
func settingsOf(topic *protocol.DescribeTopicResponse) *catalog.Topic {
	t := &catalog.Topic{Settings: topic.Settings, Inherited: topic.Inherited, LegacyPolicy: topic.LegacyPolicy, Level: topic.Level}
	for _, p := range topic.Partitions {
		t.Partitions = append(t.Partitions, catalog.Assignment{Replicas: make([]partitions.Placed, len(p.Replicas))})
	}
	return t
}

func jsonPartitionOf(p *protocol.DescribedPartition) jsonPartition {
	j := jsonPartition{
		Partition: p.Partition, Leader: terminal.NodeText(p.Leader), Replicas: []string{}, Role: p.Role, Ready: p.Ready, Term: uint64(p.Term),
		LogStart: int64(p.LogStart), HighWatermark: int64(p.HighWatermark), Bytes: p.Bytes, Problem: p.Problem,
		Assigned: int64(p.Assigned), Settled: p.Settled, Members: []jsonMember{}, Compaction: jsonCompactionOf(p.Compaction),
		Tier: jsonTierOf(p.Tier), jsonPartitionTransactions: jsonPartitionTransactionsOf(p), CutOff: p.CutOff,
	}
	for _, r := range p.Replicas {
		j.Replicas = append(j.Replicas, r.String())
	}
	for _, m := range p.Members {
		one := jsonMember{uint64(m.Replica), m.Node.String(), m.Role, m.State, uint64(m.Match), nil, jsonCompactionOf(m.Compaction)}
		if m.Lacks >= 0 {
			one.Lacks = &m.Lacks
		}
		j.Members = append(j.Members, one)
	}
	for i := range p.Recoveries {
		j.Recoveries = append(j.Recoveries, jsonRecoveryOf(&p.Recoveries[i]))
	}
	return j
}

func jsonTopicOf(topic *protocol.DescribeTopicResponse) jsonTopic {
	j := jsonTopic{Topic: topic.Topic, ID: topic.TopicID.String(), Partitions: []jsonPartition{},
		Created: terminal.TimeText(topic.Created), Compacted: topic.Compacted}
	j.Settings, j.SettingsHidden = []jsonSetting{}, topic.SettingsHidden
	if !topic.SettingsHidden {
		j.Settings = jsonSettingsOf(settingsOf(topic).Values())
	}
	for i := range topic.Partitions {
		p := &topic.Partitions[i]
		j.Partitions = append(j.Partitions, jsonPartitionOf(p))
		j.Records += p.Records()
		j.Bytes += p.Bytes
		if p.Tier != nil {
			j.TieredBytes += p.Tier.Bytes
		}
	}
	return j
}
