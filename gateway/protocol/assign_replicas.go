package protocol

import "troupe/partitions/id"

// AnyAssignment as AssignReplicasRequest.If makes the reassignment unconditional.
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

func (m *AssignReplicasRequest) layout() []field {
	return []field{
		textField("topic", &m.Topic).required(),
		topicIDField(&m.TopicID),
		intField("partition", &m.Partition, 0).required(),
		appendField("nodes", &m.Nodes, MaxReplicas, (*writer).hexNode, (*reader).node).required(),
		replicasField("replace", &m.Replace),
		offsetField("if", &m.If),
	}
}

func (m *AssignReplicasRequest) setDefaults() { m.If = AnyAssignment }

func (m *AssignReplicasRequest) encode(w *writer) { w.put(m.layout()) }
func (m *AssignReplicasRequest) decode(r *reader) { readStruct(r, m) }

func (m *AssignReplicasResponse) layout() []field {
	return []field{
		topicIDField(&m.TopicID),
		offsetField("assigned", &m.Assigned),
		nodesField("replicas", &m.Replicas),
	}
}

func (m *AssignReplicasResponse) setDefaults() { m.Assigned = NoOffset }

func (m *AssignReplicasResponse) encode(w *writer) { w.put(m.layout()) }
func (m *AssignReplicasResponse) decode(r *reader) { readStruct(r, m) }
