package protocol

import "troupe/partitions/id"

// RecoverPartitionRequest recovers a partition from one surviving replica after a majority of its
// replicas is permanently lost. Records that only the other replicas had are lost. The response is
// sent when the recovery is committed; DescribeTopic shows the progress.
type RecoverPartitionRequest struct {
	Topic     string
	TopicID   id.TopicID // expected topic id, or 0 for any
	Partition int32
	From      id.Node // broker of the replica to recover from, or 0 for the most up-to-date one
	// AcceptLoss must be true, to confirm that records may be lost.
	AcceptLoss bool
}

// RecoverPartitionResponse answers once the broker asked knows the decision.
type RecoverPartitionResponse struct {
	TopicID  id.TopicID
	Recovery Recovery
}

// Recovery describes how a partition was recovered after losing a majority of its replicas.
type Recovery struct {
	At       id.Timestamp
	Node     id.Node      // broker of Survivor and Heir
	Survivor id.Replica   // the replica whose log was kept
	Heir     id.Replica   // the new replica that took over the survivor's log
	Assigned id.Offset    // version of the assignment that the recovery created
	GivenUp  []id.Replica // the abandoned replicas, except those already known to be lost
	Nodes    []id.Node    // brokers of the abandoned replicas, in the same order
}

// API returns APIRecoverPartition.
func (*RecoverPartitionRequest) API() API { return APIRecoverPartition }

// API returns APIRecoverPartition.
func (*RecoverPartitionResponse) API() API { return APIRecoverPartition }

func (m *RecoverPartitionRequest) encode(w *writer) {
	w.fields(5)
	w.putPlace(m.Topic, m.TopicID, m.Partition)
	w.putNode("from", m.From)
	w.putBool("accept_loss", m.AcceptLoss)
}

func (m *RecoverPartitionRequest) decode(r *reader) {
	*m = RecoverPartitionRequest{}
	var place requiredPlace
	accepted := false
	r.fields(func(key string) bool {
		switch key {
		case "from":
			m.From = r.node()
		case "accept_loss":
			m.AcceptLoss, accepted = r.bool(), true
		default:
			return place.read(r, key, &m.Topic, &m.TopicID, &m.Partition)
		}
		return true
	})
	place.need(r)
	r.need(accepted, "accept_loss")
}

func (m *RecoverPartitionResponse) encode(w *writer) {
	w.fields(2)
	w.putUint("topic_id", uint64(m.TopicID))
	w.str("recovery")
	m.Recovery.encode(w)
}

func (m *RecoverPartitionResponse) decode(r *reader) {
	*m = RecoverPartitionResponse{}
	r.fields(func(key string) bool {
		switch key {
		case "topic_id":
			m.TopicID = r.topicID()
		case "recovery":
			m.Recovery.decode(r)
		default:
			return false
		}
		return true
	})
}

func (m *Recovery) encode(w *writer) {
	w.fields(7)
	w.putInt("at", int64(m.At))
	w.putNode("node", m.Node)
	w.putUint("survivor", uint64(m.Survivor))
	w.putUint("heir", uint64(m.Heir))
	w.putInt("assigned", int64(m.Assigned))
	w.putList("given_up", len(m.GivenUp))
	for _, r := range m.GivenUp {
		w.uint(uint64(r))
	}
	w.putNodes("nodes", m.Nodes)
}

func (m *Recovery) decode(r *reader) {
	*m = Recovery{At: NoTimestamp, Assigned: NoOffset}
	r.fields(func(key string) bool {
		switch key {
		case "at":
			m.At = r.timestamp()
		case "node":
			m.Node = r.node()
		case "survivor":
			m.Survivor = r.replica()
		case "heir":
			m.Heir = r.replica()
		case "assigned":
			m.Assigned = r.offset()
		case "given_up":
			r.list(MaxReplicas, func(int) { m.GivenUp = append(m.GivenUp, r.replica()) })
		case "nodes":
			m.Nodes = r.nodes()
		default:
			return false
		}
		return true
	})
}
