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

// RecoverPartitionResponse is sent once the responding broker has applied the recovery to its
// catalog.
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
	// TierEnd is the offset below which the replica knows its records to be in the object store.
	TierEnd id.Offset
}

func (p *RecoveryPlan) layout() []field {
	return []field{
		textField("state", &p.State),
		textField("reason", &p.Reason),
		sliceField("unreachable", &p.Unreachable, maxResponseItems, (*writer).node, (*reader).node),
		nodeField("node", &p.Node),
		textField("damage", &p.Damage),
		intField("last_index", &p.LastIndex, 0),
		intField("last_term", &p.LastTerm, 0),
		intField("high_watermark", &p.HighWatermark, 0),
		boolField("compacted", &p.Compacted),
		nodeField("fuller", &p.Fuller),
		intField("tier_end", &p.TierEnd, 0),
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

func (m *RecoverPartitionRequest) layout() []field {
	return []field{
		textField("topic", &m.Topic).required(),
		topicIDField(&m.TopicID),
		intField("partition", &m.Partition, 0).required(),
		nodeField("from", &m.From),
		boolField("accept_loss", &m.AcceptLoss).required(),
		boolField("dry_run", &m.DryRun),
	}
}

func (m *RecoverPartitionRequest) encode(w *writer) { w.put(m.layout()) }
func (m *RecoverPartitionRequest) decode(r *reader) { readStruct(r, m) }

func (m *RecoverPartitionResponse) layout() []field {
	return []field{
		optionalField("plan", &m.Plan),
		topicIDField(&m.TopicID),
		structField("recovery", &m.Recovery),
	}
}

func (m *RecoverPartitionResponse) encode(w *writer) { w.put(m.layout()) }
func (m *RecoverPartitionResponse) decode(r *reader) { readStruct(r, m) }

func (m *Recovery) layout() []field {
	return []field{
		timeField("at", &m.At),
		nodeField("node", &m.Node),
		uintField("survivor", &m.Survivor),
		uintField("heir", &m.Heir),
		offsetField("assigned", &m.Assigned),
		replicasField("given_up", &m.GivenUp),
		nodesField("nodes", &m.Nodes),
	}
}

func (m *Recovery) setDefaults() { m.At, m.Assigned = NoTimestamp, NoOffset }
