package protocol

import "troupe/partitions/id"

// PingRequest checks that the broker responds, and keeps a connection from being idle.
type PingRequest struct{}

// PingResponse is the response to a PingRequest.
type PingResponse struct {
	Now id.Timestamp // the broker's clock
}

// API returns APIPing.
func (*PingRequest) API() API { return APIPing }

// API returns APIPing.
func (*PingResponse) API() API { return APIPing }

func (*PingRequest) encode(w *writer) { w.put(nil) }
func (*PingRequest) decode(r *reader) { r.get(nil) }

func (m *PingResponse) layout() []field {
	return []field{timeField("now", &m.Now)}
}

func (m *PingResponse) setDefaults() { m.Now = NoTimestamp }

func (m *PingResponse) encode(w *writer) { w.put(m.layout()) }
func (m *PingResponse) decode(r *reader) { readStruct(r, m) }
