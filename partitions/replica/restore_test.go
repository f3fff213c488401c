package replica_test

import (
	"errors"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

func TestRestoringProduces(t *testing.T) {
	g := newGroup(t, 1, 1)
	g.plain = true
	g.crash(1)
	g.start(1)
	leader := g.members[g.lead()]
	r := leader.replica
	var request partitions.Request
	send := func(from, next id.Offset, records int, producer id.Producer) {
		request++
		p := partitions.Produce{Request: request, Acks: partitions.AcksQuorum, ExpectEnd: from, Restore: partitions.Restore{Next: next}}
		if records > 0 {
			b := batch.NewBuilder(batch.None)
			for range records {
				b.Append(1, nil, nil, nil)
			}
			p.Batch, _ = b.Build(producer, 0, 0)
			batch.Stamp(p.Batch, from, 9)
		}
		r.Produce(p, moment(g.now))
		r.Check()
	}
	responses := map[partitions.Request]partitions.ProduceAnswer{}
	collect := func() (writes []partitions.Write) {
		o := r.Outbox()
		for _, a := range o.Produced {
			responses[a.Request] = a
		}
		return o.Writes
	}
	send(0, 100, 0, batch.NoProducer)   // 1: a gap
	send(100, 102, 2, batch.NoProducer) // 2
	send(100, 102, 2, batch.NoProducer) // 3: a retry of a pending batch
	send(103, 104, 1, batch.NoProducer) // 4: its predecessor is missing
	send(101, 103, 2, batch.NoProducer) // 5: it overlaps the end
	send(102, 105, 1, batch.NoProducer) // 6: the range is not the batch's
	send(102, 103, 1, 7)                // 7: it has a producer id
	writes := collect()
	if len(responses) != 4 {
		t.Fatalf("answers before anything is durable: %+v", responses)
	}
	for len(writes) > 0 {
		if err := leader.log.Append(writes); err != nil {
			t.Fatal(err)
		}
		r.Persisted(writes[len(writes)-1].Sequence)
		writes = collect()
	}
	send(0, 100, 0, batch.NoProducer) // 8: a retry of an applied gap
	collect()
	mismatch, invalid := partitions.ErrOffsetMismatch, partitions.ErrInvalidBatch
	for i, want := range []error{nil, nil, nil, mismatch, mismatch, invalid, invalid, nil} {
		if a, ok := responses[partitions.Request(i+1)]; !ok || !errors.Is(a.Err, want) || a.Duplicate != (i == 2 || i == 7) {
			t.Errorf("request %d: answered %v with %+v, want %v", i+1, ok, a, want)
		}
	}
	if end := r.Status().HighWatermark; end != 102 {
		t.Errorf("the high watermark is %d", end)
	}
}

func TestMirrorHasOneKindOfWriter(t *testing.T) {
	g := newGroup(t, 1, 1)
	g.plain = true
	g.crash(1)
	g.start(1)
	r := g.members[g.lead()].replica
	for _, c := range []struct {
		writers  partitions.Writers
		restored bool
		want     error
	}{
		{partitions.MirrorOnly, false, partitions.ErrNotReady}, {partitions.MirrorOnly, true, nil},
		{partitions.ClientsOnly, false, nil}, {partitions.ClientsOnly, true, partitions.ErrInvalidBatch},
	} {
		r.Configure(partitions.Settings{MaxBatchBytes: 1000, Writers: c.writers})
		b := batch.NewBuilder(batch.None)
		b.Append(1, nil, nil, nil)
		p := partitions.Produce{Request: 1, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation}
		p.Batch, _ = b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
		if c.restored {
			p.ExpectEnd, p.Restore.Next = 0, 1
		}
		r.Produce(p, moment(g.now))
		var got error // an accepted produce has no response yet
		for _, a := range r.Outbox().Produced {
			got = a.Err
		}
		if !errors.Is(got, c.want) {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
