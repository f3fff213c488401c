package protocol

import "troupe/partitions/id"

// DescribeTopicRequest requests the state of a topic and its partitions.
type DescribeTopicRequest struct {
	Topic   string
	TopicID id.TopicID // expected topic id, or 0 for any
	// First and Limit select up to Limit partitions, starting at number First. A Limit of 0 means no
	// limit. Brokers without version 7 describe all partitions.
	First, Limit int32
	// Replicas also asks each replica for its state of compaction.
	Replicas bool
}

// DescribeTopicResponse describes a topic.
type DescribeTopicResponse struct {
	Topic      string
	TopicID    id.TopicID
	Created    id.Timestamp
	Settings   map[string]string // settings that are set on the topic itself
	Level      id.Level          // feature level when the topic was created; some defaults depend on it
	Partitions []DescribedPartition
	// Inherited holds the values inherited from the cluster's defaults, including the default
	// retention. A value in Settings takes precedence.
	Inherited map[string]string
	// LegacyPolicy reports that retention.bytes encodes a cleanup policy that was set below feature
	// level 4 and has not been confirmed since.
	LegacyPolicy bool
	// SettingsHidden reports that the user lacks the describe-configs permission on the topic.
	// Settings and Inherited are then empty, which does not mean that the defaults apply.
	SettingsHidden bool
	// Compacted reports that compaction is enabled for the topic, even if its settings are hidden.
	Compacted bool
	// PartitionCount is the topic's number of partitions, or 0 from a broker without version 7.
	PartitionCount int32
	// Mirror is as in MetadataTopic.
	Mirror string
	// UndeleteMillis is how long the topic could be undeleted at most. If it is 0, a deletion may be final.
	UndeleteMillis int64
	// DueTimes says what becomes of a record's due time: "honored", "unscheduled" or "replaced". It is
	// reported even if the topic's settings and queues are hidden, but not by older brokers.
	DueTimes string
}

// DescribedPartition describes a partition as its leader sees it.
type DescribedPartition struct {
	Partition     int32
	Leader        id.Node // 0 if unknown
	Role          string  // role of the replica that responded, such as "leader"; empty if none did
	Ready         bool    // whether the replica is serving clients
	Term          id.Term
	LogStart      id.Offset
	HighWatermark id.Offset
	Bytes         int64 // size on disk
	Segments      int64
	Replicas      []id.Node // assigned brokers, preferred leader first
	Problem       string    // human-readable problem; empty if the partition is healthy
	Assigned      id.Offset // version of the assignment
	Settled       bool      // whether Members matches the assignment, so no reassignment is in progress
	Members       []DescribedReplica
	Recoveries    []Recovery // oldest first
	// Compaction is the state of compaction on the replica that responded. It is nil if none did, or
	// if the topic is not compacted and never was.
	Compaction *CompactionState
	// Transactions is nil if no transaction is open and the partition is readable to HighWatermark.
	Transactions *PartitionTransactions
	// Gaps lists the largest ranges of offsets that repairs, recoveries and restores have skipped.
	Gaps id.Gaps
	// Tier describes the records in the object store, which Bytes and Segments do not include. It is
	// nil if no replica responded, or if the topic is not tiered and never was.
	Tier *TierState
	// CutOff is set if the leader is or may be behind a broken link of the responding broker. Problem
	// then names the link.
	CutOff bool
}

// DescribedReplica describes a replica that is assigned to a partition or is still a member of its
// Raft group.
type DescribedReplica struct {
	Replica id.Replica
	Node    id.Node
	// Role is "leader", "voter", "learner", "joining" (assigned but not yet a member) or "leaving"
	// (no longer assigned). It is empty if unknown.
	Role string
	// State is the replication state on the leader: "replicate", "probe", "snapshot", "behind" or
	// "away". It is empty if unknown.
	State string
	Match id.Index // last log entry that the replica is known to have, or 0 if unknown
	Lacks int64    // replica lag in records below the high watermark, or -1 if unknown
	// Compaction is set if DescribeTopicRequest.Replicas is, and the replica responded.
	Compaction *CompactionState
}

// API returns APIDescribeTopic.
func (*DescribeTopicRequest) API() API { return APIDescribeTopic }

// API returns APIDescribeTopic.
func (*DescribeTopicResponse) API() API { return APIDescribeTopic }

func (m *DescribeTopicRequest) layout() []field {
	return []field{
		textField("topic", &m.Topic).required(),
		topicIDField(&m.TopicID),
		intField("first", &m.First, 0),
		intField("limit", &m.Limit, 0),
		boolField("replicas", &m.Replicas),
	}
}

func (m *DescribeTopicRequest) encode(w *writer) { w.put(m.layout()) }
func (m *DescribeTopicRequest) decode(r *reader) { readStruct(r, m) }

func (m *DescribeTopicResponse) layout() []field {
	return []field{
		textField("topic", &m.Topic),
		topicIDField(&m.TopicID),
		timeField("created", &m.Created),
		settingsField("settings", &m.Settings),
		uintField("level", &m.Level),
		listField("partitions", &m.Partitions, maxResponseItems),
		settingsField("inherited", &m.Inherited),
		boolField("legacy_policy", &m.LegacyPolicy),
		boolField("settings_hidden", &m.SettingsHidden),
		boolField("compacted", &m.Compacted),
		intField("partition_count", &m.PartitionCount, 0),
		textField("mirror", &m.Mirror),
		intField("undelete_ms", &m.UndeleteMillis, 0),
		textField("due_times", &m.DueTimes),
	}
}

func (m *DescribeTopicResponse) setDefaults() { m.Created = NoTimestamp }

func (m *DescribeTopicResponse) encode(w *writer) { w.put(m.layout()) }
func (m *DescribeTopicResponse) decode(r *reader) { readStruct(r, m) }

func (p *DescribedPartition) layout() []field {
	return []field{
		optionalField("compaction", &p.Compaction),
		optionalField("transactions", &p.Transactions),
		gapsField("gaps", &p.Gaps),
		optionalField("tier", &p.Tier),
		intField("partition", &p.Partition, 0),
		nodeField("leader", &p.Leader),
		textField("role", &p.Role),
		boolField("ready", &p.Ready),
		uintField("term", &p.Term),
		offsetField("log_start", &p.LogStart),
		offsetField("high_watermark", &p.HighWatermark),
		intField("bytes", &p.Bytes, 0),
		intField("segments", &p.Segments, 0),
		nodesField("replicas", &p.Replicas),
		textField("problem", &p.Problem),
		boolField("cut_off", &p.CutOff),
		offsetField("assigned", &p.Assigned),
		boolField("settled", &p.Settled),
		listField("members", &p.Members, maxResponseItems),
		listField("recoveries", &p.Recoveries, maxResponseItems),
	}
}

func (p *DescribedPartition) setDefaults() {
	p.LogStart, p.HighWatermark, p.Assigned = NoOffset, NoOffset, NoOffset
}

func (m *DescribedReplica) layout() []field {
	return []field{
		optionalField("compaction", &m.Compaction),
		uintField("replica", &m.Replica),
		nodeField("node", &m.Node),
		textField("role", &m.Role),
		textField("state", &m.State),
		uintField("match", &m.Match),
		intField("lacks", &m.Lacks, -1),
	}
}

func (m *DescribedReplica) setDefaults() { m.Lacks = -1 }
