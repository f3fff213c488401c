package protocol

import "troupe/partitions/id"

// InitProducerRequest requests a producer id, with which brokers detect duplicate batches.
type InitProducerRequest struct{}

// InitProducerResponse contains a producer id that has never been issued before.
type InitProducerResponse struct {
	Producer id.Producer
	Epoch    int16
}

// API returns APIInitProducer.
func (*InitProducerRequest) API() API { return APIInitProducer }

// API returns APIInitProducer.
func (*InitProducerResponse) API() API { return APIInitProducer }

func (*InitProducerRequest) encode(w *writer) { w.put(nil) }
func (*InitProducerRequest) decode(r *reader) { r.get(nil) }

func (m *InitProducerResponse) layout() []field {
	return []field{intField("producer", &m.Producer, 0), epochField("epoch", &m.Epoch, 0)}
}

func (m *InitProducerResponse) encode(w *writer) { w.put(m.layout()) }
func (m *InitProducerResponse) decode(r *reader) { readStruct(r, m) }
