package protocol

import "troupe/partitions/id"

// PlanMovesRequest requests the running, planned and deferred reassignments. It changes nothing.
type PlanMovesRequest struct{}

// PlanMovesResponse lists partition reassignments as the responding broker sees them.
type PlanMovesResponse struct {
	Moving []PlannedMove // in progress
	Next   []PlannedMove // to be started automatically, in this order
	Held   []PlannedMove // rebalancing moves that are deferred while a broker is down, or by BalancingOff
	Away   []id.Node     // the down brokers that Held is waiting for
	// SecondsLeft is how long Moving and Next take at the current rate of copying, or 0 if unknown.
	SecondsLeft  int64
	BalancingOff bool // the cluster setting auto.balance.enable is false
	// Deleted has the draining brokers with replicas of deleted topics, which the lists above leave out.
	Deleted []DeletedReplicas
	// Copied is how many bytes the running moves that empty a broker or rebuild a replica have copied,
	// including those of deleted topics.
	Copied int64
	// Hidden counts the moves that the lists omit because the user may not describe their topics.
	// HiddenUnsettled counts those among them that are in progress, or planned to add a replica.
	Hidden, HiddenUnsettled int64
}

// DeletedReplicas counts the replicas of deleted topics on a broker.
type DeletedReplicas struct {
	Node     id.Node
	Replicas int64
}

func (m *DeletedReplicas) layout() []field {
	return []field{nodeField("node", &m.Node), intField("replicas", &m.Replicas, 0)}
}

// PlannedMove is the reassignment of one partition. From and To list the preferred leader first.
type PlannedMove struct {
	Topic     string
	TopicID   id.TopicID
	Partition int32
	Assigned  id.Offset // version of the current assignment, or of the one being applied
	From      []id.Node // for a reassignment in progress, the previous brokers as far as they are known
	To        []id.Node
	Why       string // human-readable reason
	Bytes     int64  // left to copy; 0 if none, or not known
}

// API returns APIPlanMoves.
func (*PlanMovesRequest) API() API { return APIPlanMoves }

// API returns APIPlanMoves.
func (*PlanMovesResponse) API() API { return APIPlanMoves }

func (*PlanMovesRequest) encode(w *writer) { w.put(nil) }
func (*PlanMovesRequest) decode(r *reader) { r.get(nil) }

func (m *PlanMovesResponse) layout() []field {
	return []field{
		listField("moving", &m.Moving, maxResponseItems),
		listField("next", &m.Next, maxResponseItems),
		listField("held", &m.Held, maxResponseItems),
		appendField("away", &m.Away, maxResponseItems, (*writer).hexNode, (*reader).node),
		intField("seconds_left", &m.SecondsLeft, 0),
		boolField("balancing_off", &m.BalancingOff),
		listField("deleted", &m.Deleted, maxResponseItems),
		intField("copied", &m.Copied, 0),
		intField("hidden", &m.Hidden, 0),
		intField("hidden_unsettled", &m.HiddenUnsettled, 0),
	}
}

func (m *PlanMovesResponse) encode(w *writer) { w.put(m.layout()) }
func (m *PlanMovesResponse) decode(r *reader) { readStruct(r, m) }

func (m *PlannedMove) layout() []field {
	return []field{
		textField("topic", &m.Topic),
		topicIDField(&m.TopicID),
		intField("partition", &m.Partition, 0),
		offsetField("assigned", &m.Assigned),
		nodesField("from", &m.From),
		nodesField("to", &m.To),
		textField("why", &m.Why),
		intField("bytes", &m.Bytes, 0),
	}
}

func (m *PlannedMove) setDefaults() { m.Assigned = NoOffset }
