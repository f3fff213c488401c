package replica

import (
	"cmp"
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// ProducerScan is a background job that lists a replica's producers.
type ProducerScan struct {
	states []partitions.ProducerState
	open   map[id.Producer]partitions.OpenTransaction
	end    id.Offset // the high watermark
}

// MaxProducerScanBytes limits how much of the log one ProducerScan reads.
const MaxProducerScanBytes = 64 << 20

// ScanProducers copies the producer table. It returns the errors of a replica that does not serve.
func (r *Replica) ScanProducers() (ProducerScan, error) {
	if err := r.serving(); err != nil {
		return ProducerScan{}, err
	}
	s := ProducerScan{states: r.applied.producers.snapshot(), open: map[id.Producer]partitions.OpenTransaction{}, end: r.applied.next}
	for _, o := range r.applied.transactions.open {
		s.open[o.Producer] = describeTransaction(o)
		if r.applied.producers.find(o.Producer) == nil { // only its EntryBegin has committed
			s.states = append(s.states, partitions.ProducerState{Producer: o.Producer, Epoch: o.Epoch})
		}
	}
	return s, nil
}

// Run returns the producers, the most recent writer first. The table has no timestamps, so they are
// read from the log. LastTime is -1 for a batch that is deleted, unreadable or beyond
// MaxProducerScanBytes.
func (s ProducerScan) Run(log partitions.Log) []partitions.ActiveProducer {
	slices.SortStableFunc(s.states, func(a, b partitions.ProducerState) int { return cmp.Compare(b.Touched, a.Touched) })
	all, read := make([]partitions.ActiveProducer, len(s.states)), 0
	for i, state := range s.states {
		all[i] = partitions.ActiveProducer{
			Producer: state.Producer, Epoch: state.Epoch, LastSequence: batch.NoSequence, LastTime: -1, Open: s.open[state.Producer],
		}
		if len(state.Last) == 0 {
			continue
		}
		last := state.Last[len(state.Last)-1]
		all[i].LastSequence = last.Final
		if read >= MaxProducerScanBytes {
			continue
		}
		batches, err := log.ReadBatches(last.Base, s.end, 1)
		if err != nil || len(batches) == 0 {
			continue
		}
		read += len(batches[0])
		if h, err := batch.ParseHeader(batches[0]); err == nil && h.BaseOffset == last.Base {
			all[i].LastTime = h.MaxTimestamp
		}
	}
	return all
}
