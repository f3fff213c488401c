package protocol

import "troupe/partitions/id"

// CompareReplicasRequest asks for the replicas of a partition to be compared with each other, one piece of their logs for each
// request: whoever asks goes on where the answer ended, as fast as it likes.
type CompareReplicasRequest struct {
	Topic     string
	TopicID   id.TopicID // the life of the name that is meant; 0: whichever there is
	Partition int32
	From      id.Index // the entry to begin with; what not all replicas have any more is passed over
	End       id.Index // the last entry to compare, as the first answer told it; 0: what all of them have applied now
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

func (m *CompareReplicasRequest) encode(w *writer) {
	w.fields(7)
	w.putPlace(m.Topic, m.TopicID, m.Partition)
	w.putUint("from", uint64(m.From))
	w.putUint("end", uint64(m.End))
	w.putStr("scope", m.Scope)
	w.putInt("from_offset", int64(m.FromOffset))
}

func (m *CompareReplicasRequest) decode(r *reader) {
	*m = CompareReplicasRequest{}
	var place requiredPlace
	r.fields(func(key string) bool {
		switch key {
		case "from":
			m.From = r.index()
		case "end":
			m.End = r.index()
		case "scope":
			m.Scope = r.compareScope()
		case "from_offset":
			m.FromOffset = id.Offset(r.int(0, maxInt64))
		default:
			return place.read(r, key, &m.Topic, &m.TopicID, &m.Partition)
		}
		return true
	})
	place.need(r)
}

func (m *CompareReplicasResponse) encode(w *writer) {
	w.fields(13)
	w.putUint("topic_id", uint64(m.TopicID))
	w.putUint("from", uint64(m.From))
	w.putUint("through", uint64(m.Through))
	w.putUint("end", uint64(m.End))
	w.putInt("log_start", int64(m.LogStart))
	w.putInt("high_watermark", int64(m.HighWatermark))
	w.putInt("offset", int64(m.Offset))
	w.putInt("bytes", m.Bytes)
	w.putInt("compacted_end", int64(m.CompactedEnd))
	w.putInt("next_offset", int64(m.NextOffset))
	w.putInt("records", m.Records)
	w.putBool("pending", m.Pending)
	w.putList("replicas", len(m.Replicas))
	for _, c := range m.Replicas {
		w.fields(6)
		w.putNode("node", c.Node)
		w.putUint("replica", uint64(c.Replica))
		w.putStr("verdict", c.Verdict)
		w.putUint("index", uint64(c.Index))
		w.putInt("offset", int64(c.Offset))
		w.putStr("reason", c.Reason)
	}
}

func (m *CompareReplicasResponse) decode(r *reader) {
	*m = CompareReplicasResponse{LogStart: NoOffset, HighWatermark: NoOffset, Offset: NoOffset}
	r.fields(func(key string) bool {
		switch key {
		case "topic_id":
			m.TopicID = r.topicID()
		case "from":
			m.From = r.index()
		case "through":
			m.Through = r.index()
		case "end":
			m.End = r.index()
		case "log_start":
			m.LogStart = r.offset()
		case "high_watermark":
			m.HighWatermark = r.offset()
		case "offset":
			m.Offset = r.offset()
		case "bytes":
			m.Bytes = r.int(0, maxInt64)
		case "compacted_end":
			m.CompactedEnd = r.offset()
		case "next_offset":
			m.NextOffset = r.offset()
		case "records":
			m.Records = r.int(0, maxInt64)
		case "pending":
			m.Pending = r.bool()
		case "replicas":
			m.Replicas = listOf[ComparedReplica](r, MaxReplicas)
		default:
			return false
		}
		return true
	})
}

func (m *ComparedReplica) decode(r *reader) {
	*m = ComparedReplica{Offset: NoOffset}
	r.fields(func(key string) bool {
		switch key {
		case "node":
			m.Node = r.node()
		case "replica":
			m.Replica = r.replica()
		case "verdict":
			m.Verdict = r.str()
		case "index":
			m.Index = r.index()
		case "offset":
			m.Offset = r.offset()
		case "reason":
			m.Reason = r.str()
		default:
			return false
		}
		return true
	})
}

func (r *reader) compareScope() string {
	scope := r.str()
	if scope != "" && scope != CompareScopeLog && scope != CompareScopeCompacted {
		r.fail("invalid value %q: must be log, compacted or empty", scope)
	}
	return scope
}
