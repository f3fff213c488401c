package protocol

import (
	"math"

	"troupe/partitions/id"
)

// DescribeTopicRequest asks for everything known about a topic, partition by partition.
type DescribeTopicRequest struct {
	Topic   string
	TopicID id.TopicID // 0: whichever the name means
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

func (m *DescribeTopicRequest) decode(r *reader) {
	*m = DescribeTopicRequest{}
	r.get(m.layout())
}

func (m *DescribeTopicResponse) encode(w *writer) {
	w.fields(11)
	w.putStr("topic", m.Topic)
	w.putUint("topic_id", uint64(m.TopicID))
	w.putInt("created", int64(m.Created))
	w.putSettings(m.Settings)
	w.putUint("level", uint64(m.Level))
	putListOf(w, "partitions", m.Partitions)
	w.putSettingsAs("inherited", m.Inherited)
	w.putBool("legacy_policy", m.LegacyPolicy)
	w.putBool("settings_hidden", m.SettingsHidden)
	w.putBool("compacted", m.Compacted)
	w.putInt("partition_count", int64(m.PartitionCount))
}

func (m *DescribeTopicResponse) decode(r *reader) {
	*m = DescribeTopicResponse{Created: NoTimestamp}
	r.fields(func(key string) bool {
		switch key {
		case "topic":
			m.Topic = r.str()
		case "topic_id":
			m.TopicID = r.topicID()
		case "created":
			m.Created = r.timestamp()
		case "settings":
			m.Settings = r.settings()
		case "inherited":
			m.Inherited = r.settings()
		case "legacy_policy":
			m.LegacyPolicy = r.bool()
		case "settings_hidden":
			m.SettingsHidden = r.bool()
		case "compacted":
			m.Compacted = r.bool()
		case "partition_count":
			m.PartitionCount = int32(r.int(0, math.MaxInt32))
		case "level":
			m.Level = id.Level(r.uint(1<<16 - 1))
		case "partitions":
			m.Partitions = listOf[DescribedPartition](r, maxAnswers)
		default:
			return false
		}
		return true
	})
}

func (p *DescribedPartition) encode(w *writer) {
	fields := 15 + min(1, len(p.Gaps))
	if p.Transactions == nil {
		w.fieldsWithCompaction(fields, p.Compaction)
	} else {
		w.fieldsWithCompaction(fields+1, p.Compaction)
		w.str("transactions")
		w.put(p.Transactions.layout())
	}
	if len(p.Gaps) > 0 {
		w.putGaps(p.Gaps)
	}
	w.putInt("partition", int64(p.Partition))
	w.putNode("leader", p.Leader)
	w.putStr("role", p.Role)
	w.putBool("ready", p.Ready)
	w.putUint("term", uint64(p.Term))
	w.putInt("log_start", int64(p.LogStart))
	w.putInt("high_watermark", int64(p.HighWatermark))
	w.putInt("bytes", p.Bytes)
	w.putInt("segments", p.Segments)
	w.putNodes("replicas", p.Replicas)
	w.putStr("problem", p.Problem)
	w.putInt("assigned", int64(p.Assigned))
	w.putBool("settled", p.Settled)
	w.putList("members", len(p.Members))
	for _, m := range p.Members {
		w.fieldsWithCompaction(6, m.Compaction)
		w.putUint("replica", uint64(m.Replica))
		w.putNode("node", m.Node)
		w.putStr("role", m.Role)
		w.putStr("state", m.State)
		w.putUint("match", uint64(m.Match))
		w.putInt("lacks", m.Lacks)
	}
	putListOf(w, "recoveries", p.Recoveries)
}

func (p *DescribedPartition) decode(r *reader) {
	*p = DescribedPartition{LogStart: NoOffset, HighWatermark: NoOffset, Assigned: NoOffset}
	r.fields(func(key string) bool {
		switch key {
		case "partition":
			p.Partition = r.partition()
		case "leader":
			p.Leader = r.node()
		case "role":
			p.Role = r.str()
		case "ready":
			p.Ready = r.bool()
		case "term":
			p.Term = r.term()
		case "log_start":
			p.LogStart = r.offset()
		case "high_watermark":
			p.HighWatermark = r.offset()
		case "bytes":
			p.Bytes = r.int(0, maxInt64)
		case "segments":
			p.Segments = r.int(0, maxInt64)
		case "replicas":
			p.Replicas = r.nodes()
		case "problem":
			p.Problem = r.str()
		case "assigned":
			p.Assigned = r.offset()
		case "settled":
			p.Settled = r.bool()
		case "members":
			p.Members = listOf[DescribedReplica](r, maxAnswers)
		case "compaction":
			p.Compaction = r.compaction()
		case "transactions":
			p.Transactions = new(PartitionTransactions)
			r.get(p.Transactions.layout())
		case "gaps":
			p.Gaps = r.gaps()
		case "recoveries":
			p.Recoveries = listOf[Recovery](r, maxAnswers)
		default:
			return false
		}
		return true
	})
}

func (m *DescribedReplica) decode(r *reader) {
	*m = DescribedReplica{Lacks: -1}
	r.fields(func(key string) bool {
		switch key {
		case "replica":
			m.Replica = r.replica()
		case "node":
			m.Node = r.node()
		case "role":
			m.Role = r.str()
		case "state":
			m.State = r.str()
		case "match":
			m.Match = id.Index(r.uint(math.MaxUint64))
		case "compaction":
			m.Compaction = r.compaction()
		case "lacks":
			m.Lacks = r.int(-1, maxInt64)
		default:
			return false
		}
		return true
	})
}
