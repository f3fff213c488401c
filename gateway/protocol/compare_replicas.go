package protocol

import "troupe/partitions/id"

// CompareReplicasRequest compares one range of a partition's log across its replicas. The client
// continues where the response ended, at its own pace.
type CompareReplicasRequest struct {
	Topic     string
	TopicID   id.TopicID // expected topic id, or 0 for any
	Partition int32
	From      id.Index // first entry to compare; entries that some replica has deleted are skipped
	End       id.Index // End of the first response, or 0 for the last entry that all replicas have applied
	// Scope is CompareScopeLog, CompareScopeCompacted or empty. An empty scope compares the log, and
	// reports the last range of a compacted partition as uncompared.
	Scope      string
	FromOffset id.Offset // first offset to compare, for CompareScopeCompacted
}

// The values of CompareReplicasRequest.Scope.
const (
	CompareScopeLog       = "log"
	CompareScopeCompacted = "compacted"
)

// CompareReplicasResponse is the result of comparing one range of a partition's log across its
// replicas.
type CompareReplicasResponse struct {
	TopicID id.TopicID
	// From and Through are the first and last entries compared. End is the last entry of the whole
	// comparison, which is complete when Through equals End.
	From, Through, End      id.Index
	LogStart, HighWatermark id.Offset // range of offsets that all compared replicas have
	Offset                  id.Offset // base offset of the last batch compared, or NoOffset
	Bytes                   int64     // payload bytes that each replica read
	Replicas                []ComparedReplica
	// CompactedEnd is the offset below which the partition is compacted, or 0 if it is not.
	CompactedEnd id.Offset
	// The remaining fields are set only for CompareScopeCompacted.
	NextOffset id.Offset // end of the compared range, exclusive
	Records    int64     // number of records in the range
	Pending    bool      // a replica has not finished the latest compaction pass; retry the range
	// RetryAt is set if a replica is behind a broken link. It is the address of a broker that reaches it.
	RetryAt string
}

// ComparedReplica is the result of a comparison for one replica.
type ComparedReplica struct {
	Node    id.Node
	Replica id.Replica
	Verdict string    // "equal", "differs" or "uncompared"
	Index   id.Index  // first entry that differs
	Offset  id.Offset // base offset of this replica's batch at Index, or NoOffset
	Reason  string    // why the replica was not compared
}

// API returns APICompareReplicas.
func (*CompareReplicasRequest) API() API { return APICompareReplicas }

// API returns APICompareReplicas.
func (*CompareReplicasResponse) API() API { return APICompareReplicas }

func (m *CompareReplicasRequest) layout() []field {
	return []field{
		textField("topic", &m.Topic).required(),
		topicIDField(&m.TopicID),
		intField("partition", &m.Partition, 0).required(),
		uintField("from", &m.From),
		uintField("end", &m.End),
		valueField("scope", &m.Scope, (*writer).str, (*reader).compareScope),
		intField("from_offset", &m.FromOffset, 0),
	}
}

func (m *CompareReplicasRequest) encode(w *writer) { w.put(m.layout()) }
func (m *CompareReplicasRequest) decode(r *reader) { readStruct(r, m) }

func (m *CompareReplicasResponse) layout() []field {
	return []field{
		topicIDField(&m.TopicID),
		uintField("from", &m.From),
		uintField("through", &m.Through),
		uintField("end", &m.End),
		offsetField("log_start", &m.LogStart),
		offsetField("high_watermark", &m.HighWatermark),
		offsetField("offset", &m.Offset),
		intField("bytes", &m.Bytes, 0),
		offsetField("compacted_end", &m.CompactedEnd),
		offsetField("next_offset", &m.NextOffset),
		intField("records", &m.Records, 0),
		textField("retry_at", &m.RetryAt),
		boolField("pending", &m.Pending),
		listField("replicas", &m.Replicas, MaxReplicas),
	}
}

func (m *CompareReplicasResponse) setDefaults() {
	m.LogStart, m.HighWatermark, m.Offset = NoOffset, NoOffset, NoOffset
}

func (m *CompareReplicasResponse) encode(w *writer) { w.put(m.layout()) }
func (m *CompareReplicasResponse) decode(r *reader) { readStruct(r, m) }

func (m *ComparedReplica) layout() []field {
	return []field{
		nodeField("node", &m.Node),
		uintField("replica", &m.Replica),
		textField("verdict", &m.Verdict),
		uintField("index", &m.Index),
		offsetField("offset", &m.Offset),
		textField("reason", &m.Reason),
	}
}

func (m *ComparedReplica) setDefaults() { m.Offset = NoOffset }

func (r *reader) compareScope() string {
	scope := r.str()
	if scope != "" && scope != CompareScopeLog && scope != CompareScopeCompacted {
		r.fail("invalid value %q: must be log, compacted or empty", scope)
	}
	return scope
}
