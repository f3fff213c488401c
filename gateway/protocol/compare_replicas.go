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
}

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
	w.fields(5)
	w.putPlace(m.Topic, m.TopicID, m.Partition)
	w.putUint("from", uint64(m.From))
	w.putUint("end", uint64(m.End))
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
		default:
			return place.read(r, key, &m.Topic, &m.TopicID, &m.Partition)
		}
		return true
	})
	place.need(r)
}

func (m *CompareReplicasResponse) encode(w *writer) {
	w.fields(9)
	w.putUint("topic_id", uint64(m.TopicID))
	w.putUint("from", uint64(m.From))
	w.putUint("through", uint64(m.Through))
	w.putUint("end", uint64(m.End))
	w.putInt("log_start", int64(m.LogStart))
	w.putInt("high_watermark", int64(m.HighWatermark))
	w.putInt("offset", int64(m.Offset))
	w.putInt("bytes", m.Bytes)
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
