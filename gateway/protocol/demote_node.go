package protocol

import "troupe/partitions/id"

// DemoteNodeRequest demotes a broker: it keeps its replicas, and leads only what no other broker can.
// If On is false, it ends a demotion by an operator or for slowness.
type DemoteNodeRequest struct {
	Node id.Node
	On   bool
}

// DemoteNodeResponse is sent once the change is committed to the catalog.
type DemoteNodeResponse struct{}

// API returns APIDemoteNode.
func (*DemoteNodeRequest) API() API { return APIDemoteNode }

// API returns APIDemoteNode.
func (*DemoteNodeResponse) API() API { return APIDemoteNode }

func (m *DemoteNodeRequest) layout() []field {
	return []field{nodeField("node", &m.Node).required(), boolField("on", &m.On)}
}

func (m *DemoteNodeRequest) setDefaults() { m.On = true }

func (m *DemoteNodeRequest) encode(w *writer) { w.put(m.layout()) }
func (m *DemoteNodeRequest) decode(r *reader) { readStruct(r, m) }

func (*DemoteNodeResponse) encode(w *writer) { w.put(nil) }
func (*DemoteNodeResponse) decode(r *reader) { r.get(nil) }

// Demotion is one reason why a broker should not lead.
type Demotion struct {
	Cause    string // "disk", "link", "operator" or "slow"; later releases may add others
	Since    id.Timestamp
	Evidence string // a human-readable clause about the broker
}

func (m *Demotion) layout() []field {
	return []field{textField("cause", &m.Cause), timeField("since", &m.Since), textField("evidence", &m.Evidence)}
}

// BrokenLink is a pair of brokers that cannot reach each other, although both reach a third.
type BrokenLink struct {
	A, B id.Node // A < B
	Via  id.Node // a broker that reaches both
}

func (m *BrokenLink) layout() []field {
	return []field{nodeField("a", &m.A), nodeField("b", &m.B), nodeField("via", &m.Via)}
}
