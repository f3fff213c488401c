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
	// DryRun requests a RecoveryPlan and changes nothing. Leave AcceptLoss false with it, so that a
	// broker without version 2 rejects the request.
	DryRun bool
}

// RecoverPartitionResponse answers once the broker asked knows the decision.
type RecoverPartitionResponse struct {
	TopicID  id.TopicID
	Recovery Recovery
	// Plan is set instead of Recovery for a dry run.
	Plan *RecoveryPlan
}

// The values of RecoveryPlan.State.
const (
	RecoveryPossible = "recoverable"
	RecoveryNeedless = "available" // the partition has a leader
	RecoveryWaiting  = "waiting"   // a replica is opening or being repaired; ask again
	RecoveryRefused  = "refused"
)

// RecoveryPlan describes what a recovery would do.
type RecoveryPlan struct {
	State  string
	Reason string // why State is not RecoveryPossible
	// Unreachable lists the brokers that have a replica and are down, but not decommissioned.
	Unreachable []id.Node
	// The other fields describe the replica to recover from, if State is RecoveryPossible.
	Node      id.Node
	Damage    string // empty if the replica is an intact member of the partition
	LastIndex int64
	LastTerm  int64
	// HighWatermark is the offset below which the replica knows its records to be committed. It keeps
	// later records, too.
	HighWatermark id.Offset
	Compacted     bool
	Fuller        id.Node // another broker whose replica has more entries, or 0
}

func (p *RecoveryPlan) layout() []field {
	node := func(key string, v *id.Node) field {
		return field{key: key, write: func(w *writer) { w.node(*v) }, read: func(r *reader) { *v = r.node() }}
	}
	return []field{
		textField("state", &p.State),
		textField("reason", &p.Reason),
		{
			key:   "unreachable",
			write: func(w *writer) { writeAll(w, p.Unreachable, w.node) },
			read:  func(r *reader) { p.Unreachable = r.nodes() },
		},
		node("node", &p.Node),
		textField("damage", &p.Damage),
		intField("last_index", &p.LastIndex, 0),
		intField("last_term", &p.LastTerm, 0),
		intField("high_watermark", &p.HighWatermark, 0),
		boolField("compacted", &p.Compacted),
		node("fuller", &p.Fuller),
	}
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
	w.fields(6)
	w.putPlace(m.Topic, m.TopicID, m.Partition)
	w.putNode("from", m.From)
	w.putBool("accept_loss", m.AcceptLoss)
	w.putBool("dry_run", m.DryRun)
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
		case "dry_run":
			m.DryRun = r.bool()
		default:
			return place.read(r, key, &m.Topic, &m.TopicID, &m.Partition)
		}
		return true
	})
	place.need(r)
	r.need(accepted, "accept_loss")
}

func (m *RecoverPartitionResponse) encode(w *writer) {
	if m.Plan == nil {
		w.fields(2)
	} else {
		w.fields(3)
		w.str("plan")
		w.put(m.Plan.layout())
	}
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
		case "plan":
			m.Plan = new(RecoveryPlan)
			r.get(m.Plan.layout())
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
