package view

import (
	"time"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/partitions/catalog"
)

// JSONSetting is a setting with its value.
type JSONSetting struct {
	Name   string `json:"name"`
	Value  string `json:"value"`
	Unit   string `json:"unit"`
	Range  string `json:"range"`
	Chosen bool   `json:"chosen"`
	// Inherited is set for a value that comes from a default of the cluster.
	Inherited bool `json:"inherited,omitempty"`
}

// JSONSettingsOf converts settings for output.
func JSONSettingsOf(values []catalog.Value) (all []JSONSetting) {
	for _, v := range values {
		all = append(all, JSONSetting{v.Name, v.Value, v.Unit, v.Range, v.Chosen, v.Inherited})
	}
	return all
}

// JSONPartition is a partition with its replicas.
type JSONPartition struct {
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
	Members       []JSONMember    `json:"members"`
	Recoveries    []JSONRecovery  `json:"recoveries,omitempty"`
	Compaction    *jsonCompaction `json:"compaction,omitempty"`
	Tier          *jsonTier       `json:"tier,omitempty"`
	jsonPartitionTransactions
}

// JSONMember is one replica of a partition that is assigned or still a member.
type JSONMember struct {
	Replica uint64 `json:"replica"`
	Node    string `json:"node"`
	Role    string `json:"role"`
	State   string `json:"state,omitempty"`
	Match   uint64 `json:"match,omitempty"`
	Lacks   *int64 `json:"lacks"` // the lag in records; null if unknown

	Compaction *jsonCompaction `json:"compaction,omitempty"`
}

// JSONPartitionOf converts a partition for output.
func JSONPartitionOf(p *protocol.DescribedPartition) JSONPartition {
	j := JSONPartition{
		Partition: p.Partition, Leader: display.NodeText(p.Leader), Replicas: []string{}, Role: p.Role, Ready: p.Ready, Term: uint64(p.Term),
		LogStart: int64(p.LogStart), HighWatermark: int64(p.HighWatermark), Bytes: p.Bytes, Problem: p.Problem,
		Assigned: int64(p.Assigned), Settled: p.Settled, Members: []JSONMember{}, Compaction: jsonCompactionOf(p.Compaction),
		Tier: jsonTierOf(p.Tier), jsonPartitionTransactions: jsonPartitionTransactionsOf(p), CutOff: p.CutOff,
	}
	for _, r := range p.Replicas {
		j.Replicas = append(j.Replicas, r.String())
	}
	for _, m := range p.Members {
		one := JSONMember{uint64(m.Replica), m.Node.String(), m.Role, m.State, uint64(m.Match), nil, jsonCompactionOf(m.Compaction)}
		if m.Lacks >= 0 {
			one.Lacks = &m.Lacks
		}
		j.Members = append(j.Members, one)
	}
	for i := range p.Recoveries {
		j.Recoveries = append(j.Recoveries, JSONRecoveryOf(&p.Recoveries[i]))
	}
	return j
}

// jsonCompaction is a replica's state of compaction.
type jsonCompaction struct {
	Point      int64   `json:"point"`
	Purged     int64   `json:"purged"`
	Settled    int64   `json:"settled"`
	End        int64   `json:"end"`
	Records    int64   `json:"records"`
	Bytes      int64   `json:"bytes"`
	Segments   int64   `json:"segments"`
	Running    bool    `json:"running"`
	Percent    int32   `json:"percent"`
	LastPass   *string `json:"last_pass"` // null if there was none since the replica was opened
	LastMillis int64   `json:"last_pass_ms"`
	Waiting    string  `json:"waiting,omitempty"`
}

func jsonCompactionOf(c *protocol.CompactionState) *jsonCompaction {
	if c == nil {
		return nil
	}
	j := &jsonCompaction{
		Point: int64(c.Point), Purged: int64(c.Purged), Settled: int64(c.Settled), End: int64(c.End),
		Records: c.Records, Bytes: c.Bytes, Segments: c.Segments, Running: c.Running, Percent: c.Percent,
		LastMillis: c.LastMillis, Waiting: c.Waiting,
	}
	if c.LastPass != protocol.NoTimestamp {
		at := display.TimeText(c.LastPass)
		j.LastPass = &at
	}
	return j
}

// jsonTier describes a partition's records in the object store.
type jsonTier struct {
	End      int64  `json:"end"`
	Bytes    int64  `json:"bytes"`
	Segments int64  `json:"segments"`
	Backlog  int64  `json:"backlog_bytes"`
	Orphans  int64  `json:"orphans,omitempty"`
	Problem  string `json:"problem,omitempty"`
}

func jsonTierOf(t *protocol.TierState) *jsonTier {
	if t == nil {
		return nil
	}
	return &jsonTier{
		End: int64(t.End), Bytes: t.Bytes, Segments: t.Segments, Backlog: t.Backlog, Orphans: t.Orphans,
		Problem: t.Problem,
	}
}

// jsonOpenTransaction is the oldest open transaction of a partition.
type jsonOpenTransaction struct {
	ID       string `json:"transactional_id"` // empty without permission to describe it
	Producer int64  `json:"producer"`
	Epoch    int16  `json:"epoch"`
	Number   int64  `json:"number"`
	Started  string `json:"started"`
	Open     int64  `json:"open_ms"`
}

// jsonPartitionTransactions describes how transactions affect the consumers of a partition.
type jsonPartitionTransactions struct {
	StableOffset     int64                `json:"last_stable_offset"`
	ReadableEnd      int64                `json:"readable_end"`
	OpenTransactions int32                `json:"open_transactions"`
	Oldest           *jsonOpenTransaction `json:"oldest_transaction,omitempty"`
}

func jsonPartitionTransactionsOf(p *protocol.DescribedPartition) jsonPartitionTransactions {
	j := jsonPartitionTransactions{StableOffset: int64(p.StableOffset()), ReadableEnd: int64(p.ReadableEnd())}
	if p.Transactions != nil && p.Transactions.Open > 0 {
		t := &p.Transactions.Oldest
		j.OpenTransactions, j.Oldest = p.Transactions.Open, &jsonOpenTransaction{
			ID: t.ID, Producer: int64(t.Producer), Epoch: t.Epoch, Number: t.Number,
			Started: display.TimeText(t.Started), Open: ageOf(t.Started, time.Now()).Milliseconds(),
		}
	}
	return j
}
