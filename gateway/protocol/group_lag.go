package protocol

import "troupe/partitions/id"

// MaxLagRows is the max number of groups, topics and partitions that a GroupLagResponse lists in
// total. That many fit into MaxElements.
const MaxLagRows = 60_000

// GroupLagRequest asks for the consumer lag of groups.
type GroupLagRequest struct {
	Groups     []string // at most MaxTopics; empty means all groups
	Topic      string   // if set, only this topic and the groups that read it
	Partitions bool     // whether to list each partition
}

// GroupLagResponse lists the requested groups that exist and that the client may describe.
type GroupLagResponse struct {
	Groups []GroupLag // sorted by name
	Err    *Error     // why groups may be missing, or nil if the list is complete
	// Applications are the groups of Kafka Streams, running or not, that have the requested Topic as a
	// changelog or repartition topic. They are sorted.
	Applications []string
}

// GroupLag is the lag of a group. It covers every partition of each topic in which the group has a
// commit, or that a member subscribes to or is assigned.
type GroupLag struct {
	Group   string
	State   string // as in DescribeGroupResponse
	Members int32
	LagSum
	HiddenTopics int32      // topics that are not counted because the client may not describe them
	Topics       []TopicLag // sorted by name
}

// TopicLag is the lag of a group in one topic.
type TopicLag struct {
	Topic string
	LagSum
	Partitions []PartitionLag // in order, if requested
}

// LagSum is the lag of a set of partitions.
type LagSum struct {
	Lag         int64 // unread records; a lower bound if Unknown is above 0
	Uncommitted int32 // partitions without a committed offset; all their records count as unread
	Unknown     int32 // partitions that are not in Lag because their end offset is unknown
	Held        int64 // offsets that are not in Lag because open transactions hold them back
}

// Add adds another sum to s.
func (s *LagSum) Add(other LagSum) {
	s.Lag += other.Lag
	s.Uncommitted += other.Uncommitted
	s.Unknown += other.Unknown
	s.Held += other.Held
}

// PartitionLag is the position of a group in one partition.
type PartitionLag struct {
	Partition     int32
	Committed     id.Offset // NoOffset if there is no commit
	LogStart      id.Offset // NoOffset if the partition's leader did not respond
	HighWatermark id.Offset // after the last committed record; NoOffset if the leader did not respond
	Skipped       int64     // unread offsets that are in gaps, and so have no records
	Held          int64     // offsets from the oldest open transaction on
}

// Lag returns the number of records that the group has yet to read, or -1 if that is unknown.
// Deleted records and gaps do not count. Without a commit, all other records do.
func (p PartitionLag) Lag() int64 {
	if p.HighWatermark < 0 {
		return -1
	}
	return max(0, int64(p.HighWatermark-max(p.Committed, p.LogStart))-p.Skipped)
}

// SetSkipped sets Skipped from the partition's gaps and the other fields.
func (p *PartitionLag) SetSkipped(gaps id.Gaps) {
	start := max(p.Committed, p.LogStart)
	p.Skipped = max(0, int64(p.HighWatermark-start)) - gaps.Count(start, p.HighWatermark)
}

// Sum returns what the partition adds to a LagSum.
func (p PartitionLag) Sum() LagSum {
	s := LagSum{Lag: p.Lag(), Held: p.Held}
	if s.Lag < 0 {
		s = LagSum{Unknown: 1}
	}
	if p.Committed < 0 {
		s.Uncommitted = 1
	}
	return s
}

// API returns APIGroupLag.
func (*GroupLagRequest) API() API { return APIGroupLag }

func (m *GroupLagRequest) layout() []field {
	return []field{
		textsField("groups", &m.Groups, MaxTopics),
		textField("topic", &m.Topic),
		boolField("partitions", &m.Partitions),
	}
}

func (m *GroupLagRequest) encode(w *writer) { w.put(m.layout()) }
func (m *GroupLagRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIGroupLag.
func (*GroupLagResponse) API() API { return APIGroupLag }

func (m *GroupLagResponse) layout() []field {
	return []field{
		listField("groups", &m.Groups, maxResponseItems), errorField(&m.Err),
		textsField("applications", &m.Applications, maxResponseItems),
	}
}

func (m *GroupLagResponse) encode(w *writer) { w.put(m.layout()) }
func (m *GroupLagResponse) decode(r *reader) { readStruct(r, m) }

func (g *GroupLag) layout() []field {
	return []field{
		textField("group", &g.Group),
		textField("state", &g.State),
		intField("members", &g.Members, 0),
		intField("lag", &g.Lag, 0),
		intField("uncommitted", &g.Uncommitted, 0),
		intField("unknown", &g.Unknown, 0),
		heldField(&g.Held),
		intField("hidden_topics", &g.HiddenTopics, 0),
		listField("topics", &g.Topics, maxResponseItems),
	}
}

func (t *TopicLag) layout() []field {
	return []field{
		textField("topic", &t.Topic),
		intField("lag", &t.Lag, 0),
		intField("uncommitted", &t.Uncommitted, 0),
		intField("unknown", &t.Unknown, 0),
		heldField(&t.Held),
		listField("partitions", &t.Partitions, maxResponseItems),
	}
}

func (p *PartitionLag) layout() []field {
	return []field{
		intField("partition", &p.Partition, 0),
		intField("committed", &p.Committed, -1),
		intField("log_start", &p.LogStart, -1),
		intField("high_watermark", &p.HighWatermark, -1),
		intField("skipped", &p.Skipped, 0),
		heldField(&p.Held),
	}
}

func heldField(held *int64) field { return omitZero(intField("held", held, 0), held) }
