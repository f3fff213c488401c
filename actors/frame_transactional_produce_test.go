package actors

import (
	"errors"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// transactionalProduceFrames returns samples of requests 14, 15, 32, 33 and 68 and their responses.
func transactionalProduceFrames(p id.Partition) []namedFrame {
	request := func(q forwarded) []byte {
		frame := requestFrame(3, p, forPeer(q), 0)
		setNumber(frame, 0x31)
		return frame
	}
	head := func(what byte) peerRequest {
		return peerRequest{incarnation: 3, number: 0x31, kindNumber: what}
	}
	plain := partitions.Produce{Batch: []byte("a batch"), Acks: partitions.AcksQuorum, Transaction: partitions.Transactional{ID: "t"}}
	linked := plain
	linked.Transaction.Add, linked.Link = true, partitions.Link{Stream: partitions.StreamID{Number: 0x41}, Number: 0x43, After: 0x42}
	producers := []partitions.ActiveProducer{
		{Producer: 1, LastSequence: -1, LastTime: -1},
		{Producer: 2, Epoch: 3, Open: partitions.OpenTransaction{ID: "t", Producer: 2, Epoch: 3, Number: 4, First: 5, Started: 6}},
	}
	renamed := func(q partitions.Produce, transaction string) []byte {
		q.Renamed, q.Transaction.ID = 0x51, transaction
		return request(&produceRequest{Produce: q})
	}
	reused := linked
	reused.Reused = 0x52
	indexed := linked
	indexed.Placement = batch.Placement{Partitioner: batch.Sarama, Partitions: 6}
	return []namedFrame{
		{"request 14", renamed(plain, "")},
		{"request 14 with a link", renamed(linked, "")},
		{"request 14 with a transaction", renamed(linked, "t")},
		{"answer 14", head(reqRenamedProduce).produced(partitions.ProduceAnswer{Base: 1, Term: 4})},
		{"answer 14 refused", head(reqRenamedProduce).errorFrame(partitions.ErrNotReady)},
		{"request 15", request(&produceRequest{Produce: reused})},
		{"request 15 after a rename", renamed(reused, "")},
		{"answer 15", head(reqReusedProduce).produced(partitions.ProduceAnswer{Base: 1, Term: 4})},
		{"answer 15 refused", head(reqReusedProduce).errorFrame(partitions.ErrNotReady)},
		{"request 68", request(&produceRequest{Produce: indexed})},
		{"request 68 after a rename", renamed(indexed, "t")},
		{"answer 68", head(reqIndexedProduce).produced(partitions.ProduceAnswer{Base: 1, Term: 4})},
		{"answer 68 refused", head(reqIndexedProduce).errorFrame(partitions.ErrNotReady)},
		{"request 32", request(&produceRequest{Produce: plain})},
		{"request 32 with a link", request(&produceRequest{Produce: linked})},
		{"answer 32", head(reqTransactionalProduce).produced(partitions.ProduceAnswer{Base: 1, Term: 4})},
		{"answer 32 refused", head(reqTransactionalProduce).errorFrame(partitions.ErrNotReady)},
		{"request 33", request(&producersRequest{})},
		{"answer 33", head(reqProducers).activeProducers(producers, nil)},
		{"answer 33 refused", head(reqProducers).errorFrame(partitions.ErrNotReady)},
	}
}

func (b *testBroker) produceInTransaction(p id.Partition, w transactions.Writer, t partitions.Transactional) (err error) {
	builder := batch.NewBuilder(batch.None)
	builder.Append(1, nil, []byte("value"), nil)
	records, _ := builder.BuildTransactional(w.Producer, w.Epoch, 0)
	b.cluster.until("a definite answer", func() bool {
		got := &responses[partitions.ProduceAnswer]{}
		b.node.Router().Produce(p, partitions.Produce{
			Batch: records, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation, Transaction: t,
		}, got.take)
		b.cluster.until("answered", func() bool { return len(got.all) > 0 })
		err = got.only(b.cluster.t).Err
		return !errors.Is(err, partitions.ErrNotReady) && !errors.Is(err, partitions.ErrNotLeader) && !errors.Is(err, partitions.ErrThrottled)
	})
	return err
}

func TestTransactionalProduceIsForwarded(t *testing.T) {
	c, topic := newGroupsCluster(t)
	p := at(topic, 1)
	b := c.brokers[c.leader(p).id%3]
	w := transact[*transactions.Initialized](b, &transactions.Init{ID: "t", TimeoutMillis: 60_000, Writer: transactions.NoWriter}).Writer
	for _, step := range []struct {
		transaction partitions.Transactional
		want        error
	}{
		{partitions.Transactional{ID: "t"}, partitions.ErrTransactionState},
		{partitions.Transactional{ID: "unknown", Add: true}, partitions.ErrProducerMismatch},
		{partitions.Transactional{ID: "t", Add: true}, nil},
	} {
		if err := b.produceInTransaction(p, w, step.transaction); !errors.Is(err, step.want) {
			t.Fatalf("%+v: got %v, want %v", step.transaction, err, step.want)
		}
	}
	var got []partitions.ActiveProducer
	b.node.Router().Producers(p, func(all []partitions.ActiveProducer, _ error) { got = all })
	c.until("the producers are listed", func() bool { return got != nil })
	if open := got[0].Open; b == c.leader(p) || open.ID != "t" || open.Producer != w.Producer || open.Number == 0 {
		t.Errorf("got %+v", got)
	}
}
