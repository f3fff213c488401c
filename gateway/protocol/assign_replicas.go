package protocol

import "troupe/partitions/id"

// AnyAssignment as AssignReplicasRequest.If makes no condition.
const AnyAssignment = NoOffset

// MaxReplicas is how many replicas one AssignReplicas may name.
const MaxReplicas = 16

// AssignReplicasRequest reassigns a partition's replicas to other brokers. The response is sent
// when the new assignment is committed. The records are copied afterwards, and DescribeTopic shows
// the progress.
type AssignReplicasRequest struct {
	Topic     string
	TopicID   id.TopicID // expected topic id, or 0 for any
	Partition int32
	Nodes     []id.Node    // preferred leader first; a broker that already has a replica keeps it
	Replace   []id.Replica // replicas that have lost their log, to be removed permanently
	If        id.Offset    // expected version of the current assignment, or AnyAssignment
}

// AssignReplicasResponse contains the new assignment, which the responding broker has applied.
type AssignReplicasResponse struct {
	TopicID  id.TopicID
	Assigned id.Offset // version of the new assignment
	Replicas []id.Node // assigned brokers, preferred leader first
}

// API returns APIAssignReplicas.
func (*AssignReplicasRequest) API() API { return APIAssignReplicas }

// API returns APIAssignReplicas.
func (*AssignReplicasResponse) API() API { return APIAssignReplicas }

func (m *AssignReplicasRequest) encode(w *writer) {
	w.fields(6)
	w.putPlace(m.Topic, m.TopicID, m.Partition)
	w.putNodes("nodes", m.Nodes)
	w.putList("replace", len(m.Replace))
	for _, r := range m.Replace {
		w.uint(uint64(r))
	}
	w.putInt("if", int64(m.If))
}

func (m *AssignReplicasRequest) decode(r *reader) {
	*m = AssignReplicasRequest{If: AnyAssignment}
	var place requiredPlace
	placed := false
	r.fields(func(key string) bool {
		switch key {
		case "nodes":
			placed = true
			r.list(MaxReplicas, func(int) { m.Nodes = append(m.Nodes, r.node()) })
		case "replace":
			r.list(MaxReplicas, func(int) { m.Replace = append(m.Replace, r.replica()) })
		case "if":
			m.If = r.offset()
		default:
			return place.read(r, key, &m.Topic, &m.TopicID, &m.Partition)
		}
		return true
	})
	place.need(r)
	r.need(placed, "nodes")
}

func (m *AssignReplicasResponse) encode(w *writer) {
	w.fields(3)
	w.putUint("topic_id", uint64(m.TopicID))
	w.putInt("assigned", int64(m.Assigned))
	w.putNodes("replicas", m.Replicas)
}

func (m *AssignReplicasResponse) decode(r *reader) {
	*m = AssignReplicasResponse{Assigned: NoOffset}
	r.fields(func(key string) bool {
		switch key {
		case "topic_id":
			m.TopicID = r.topicID()
		case "assigned":
			m.Assigned = r.offset()
		case "replicas":
			m.Replicas = r.nodes()
		default:
			return false
		}
		return true
	})
}
