package partitions

import (
	"cmp"
	"slices"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// ActiveProducer describes the last batch of an idempotent producer that a partition remembers.
type ActiveProducer struct {
	Producer     id.Producer
	Epoch        int16
	LastSequence int32
	// LastTime is the batch's largest timestamp, or -1 if the batch was not read.
	LastTime id.Timestamp
	// Open is the producer's open transaction. Its Number is 0 if there is none.
	Open OpenTransaction
}

// ProducerScan is a job that runs beside the replica and lists its producers.
type ProducerScan struct {
	states []ProducerState
	end    id.Offset // the high watermark
}

// MaxProducerScanBytes limits how much of the log one ProducerScan reads.
const MaxProducerScanBytes = 64 << 20

// ScanProducers copies the producer table. It returns the errors of a replica that does not serve.
func (r *Replica) ScanProducers() (ProducerScan, error) {
	if err := r.serving(); err != nil {
		return ProducerScan{}, err
	}
	return ProducerScan{states: r.applied.producers.snapshot(), end: r.applied.next}, nil
}

// Run returns the producers, the most recent writer first. The table has no timestamps, so they are
// read from the log. LastTime is -1 for a batch that is deleted, unreadable or beyond
// MaxProducerScanBytes.
func (s ProducerScan) Run(log Log) []ActiveProducer {
	slices.SortFunc(s.states, func(a, b ProducerState) int { return cmp.Compare(b.Touched, a.Touched) })
	all, read := make([]ActiveProducer, len(s.states)), 0
	for i, state := range s.states {
		last := state.Last[len(state.Last)-1]
		all[i] = ActiveProducer{Producer: state.Producer, Epoch: state.Epoch, LastSequence: last.Final, LastTime: -1}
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
