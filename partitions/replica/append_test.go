package replica_test

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// Batches proposed between two Outboxes become one write, and a later proposal gets the right
// index.
func TestBatchesOfATurnAreOneWrite(t *testing.T) {
	r, err := replica.New(replica.Options{
		Replica: 7, Node: 1, Log: &discardLog{*newFounderLog(7)}, Settings: partitions.Settings{MaxBatchBytes: 1 << 20},
	}, partitions.Moment{})
	if err != nil {
		t.Fatal(err)
	}
	pump(r)
	produce := func(q partitions.Request) {
		b := batch.NewBuilder(batch.None)
		b.Append(1, nil, []byte{byte(q)}, nil)
		data, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
		if err != nil {
			t.Fatal(err)
		}
		r.Produce(partitions.Produce{Request: q, Batch: data, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation}, partitions.Moment{})
	}
	produce(1)
	produce(2)
	o := r.Outbox()
	if len(o.Writes) != 1 || len(o.Writes[0].Entries) != 3 {
		t.Fatalf("two batches of one turn, the first since the election: %d writes, want one of 3 entries", len(o.Writes))
	}
	for i, e := range o.Writes[0].Entries[1:] { // both were proposed from the same buffer, after the term's empty entry
		h, err := batch.Validate(e.Payload, batch.Limits{Bytes: 1 << 20, Decompressed: 1 << 20, Records: 1})
		if value := e.Payload[len(e.Payload)-2]; err != nil || h.BaseOffset != id.Offset(i) || value != byte(i+1) {
			t.Errorf("entry %d holds the value %d at offset %d (%v)", i, value, h.BaseOffset, err)
		}
	}
	r.Persisted(o.Writes[0].Sequence)
	r.Check()

	produce(3)
	r.DeleteRecords(partitions.DeleteRecords{Request: 4, Before: 1}, partitions.Moment{})
	produce(5)
	var produced []partitions.ProduceAnswer
	var deleted []partitions.DeleteAnswer
	for o = r.Outbox(); ; o = r.Outbox() {
		produced, deleted = append(produced, o.Produced...), append(deleted, o.Deleted...)
		r.Check()
		if len(o.Writes) == 0 {
			break
		}
		r.Persisted(o.Writes[len(o.Writes)-1].Sequence)
	}
	if len(produced) != 4 || produced[3].Request != 5 || produced[3].Base != 3 || produced[3].Err != nil {
		t.Errorf("the answers to four batches: %+v", produced)
	}
	if len(deleted) != 1 || deleted[0].Err != nil || deleted[0].LogStart != 1 {
		t.Errorf("the log start proposed among them: %+v", deleted)
	}
}
