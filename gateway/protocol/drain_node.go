package protocol

import "troupe/partitions/id"

// DrainNodeRequest starts draining a broker, or cancels the drain if On is false. A draining broker
// gets no new replicas, and its replicas are moved to other brokers. DescribeCluster reports how
// many remain.
type DrainNodeRequest struct {
	Node id.Node
	On   bool
	// AcceptFullDisks starts the drain even if the other brokers lack the disk space for it.
	AcceptFullDisks bool
}

// DrainNodeResponse is sent once the change is committed to the catalog.
type DrainNodeResponse struct{}

// API returns APIDrainNode.
func (*DrainNodeRequest) API() API { return APIDrainNode }

// API returns APIDrainNode.
func (*DrainNodeResponse) API() API { return APIDrainNode }

func (m *DrainNodeRequest) layout() []field {
	return []field{
		nodeField("node", &m.Node).required(), boolField("on", &m.On), boolField("accept_full_disks", &m.AcceptFullDisks),
	}
}

func (m *DrainNodeRequest) setDefaults() { m.On = true }

func (m *DrainNodeRequest) encode(w *writer) { w.put(m.layout()) }
func (m *DrainNodeRequest) decode(r *reader) { readStruct(r, m) }

func (*DrainNodeResponse) encode(w *writer) { w.put(nil) }
func (*DrainNodeResponse) decode(r *reader) { r.get(nil) }
