package protocol

import "troupe/partitions/id"

// DismissNodeRequest decommissions a broker that has no replicas, removing it permanently.
type DismissNodeRequest struct {
	Node id.Node
}

// DismissNodeResponse is sent once the change is committed to the catalog.
type DismissNodeResponse struct{}

// API returns APIDismissNode.
func (*DismissNodeRequest) API() API { return APIDismissNode }

// API returns APIDismissNode.
func (*DismissNodeResponse) API() API { return APIDismissNode }

func (m *DismissNodeRequest) layout() []field {
	return []field{nodeField("node", &m.Node).required()}
}

func (m *DismissNodeRequest) encode(w *writer) { w.put(m.layout()) }
func (m *DismissNodeRequest) decode(r *reader) { readStruct(r, m) }

func (*DismissNodeResponse) encode(w *writer) { w.put(nil) }
func (*DismissNodeResponse) decode(r *reader) { r.get(nil) }
