package protocol

import "troupe/partitions/id"

// DrainNodeRequest asks for a broker to take no more replicas, and for those it has to move to others; or, with On false, for
// the opposite. It is answered when that is decided; DescribeCluster tells how many replicas are left.
type DrainNodeRequest struct {
	Node id.Node
	On   bool
}

// DrainNodeResponse answers once the catalog has it.
type DrainNodeResponse struct{}

// API returns APIDrainNode.
func (*DrainNodeRequest) API() API { return APIDrainNode }

// API returns APIDrainNode.
func (*DrainNodeResponse) API() API { return APIDrainNode }

func (m *DrainNodeRequest) layout() []field {
	return []field{nodeField("node", &m.Node).required(), boolField("on", &m.On)}
}

func (m *DrainNodeRequest) setDefaults() { m.On = true }

func (m *DrainNodeRequest) encode(w *writer) { w.put(m.layout()) }
func (m *DrainNodeRequest) decode(r *reader) { readStruct(r, m) }

func (*DrainNodeResponse) encode(w *writer) { w.put(nil) }
func (*DrainNodeResponse) decode(r *reader) { r.get(nil) }
