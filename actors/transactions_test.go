package actors

import (
	"errors"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// transactionFrames returns a sample request and response of each kind.
func transactionFrames(p id.Partition) []namedFrame {
	request := func(q forwarded) []byte {
		frame := requestFrame(3, p, q, 0)
		setNumber(frame, 0x31)
		return frame
	}
	head := func(what byte) peerRequest {
		return peerRequest{incarnation: 3, number: 0x31, kindNumber: what}
	}
	end := &transactions.End{ID: "t", Writer: transactions.Writer{Producer: 1, Epoch: 2}, Commit: true, Stamp: 3}
	ended := transactions.EncodeAnswer(&transactions.Ended{Writer: transactions.NoWriter, Number: 4})
	marker := partitions.Marker{Producer: 1, Epoch: 2, Number: 3, CoordinatorTerm: 4, Commit: true}
	return []namedFrame{
		{"request 28", request(&coordinatorCall[transactions.Request, transactions.Answer]{kind: &transactionKind, req: end})},
		{"answer 28", encodeCoordinated(head(reqTransact), ended, partitions.ErrTransactionBusy)},
		{"answer 28 refused", head(reqTransact).errorFrame(partitions.ErrNotReady)},
		{"request 29", request(markKind.newCall(marker, nil))},
		{"answer 29", markKind.encodeResponse(head(reqMark), partitions.MarkerAnswer{})},
		{"answer 29 refused", head(reqMark).errorFrame(partitions.ErrNotReady)},
	}
}

func (b *testBroker) sendTransaction(q transactions.Request) transactions.Answer {
	got := &responses[transactions.Answer]{}
	b.node.Router().Transact(q, got.take)
	b.cluster.until("answered", func() bool { return len(got.all) > 0 })
	return got.only(b.cluster.t)
}

// transact retries a request until it succeeds.
func transact[A transactions.Answer](b *testBroker, q transactions.Request) A {
	b.cluster.t.Helper()
	var a transactions.Answer
	b.cluster.until("the coordinator accepted the request", func() bool {
		a = b.sendTransaction(q)
		return a.Refused() == nil
	})
	return a.(A)
}

// writeInTransaction writes the first batch of a transaction of id "t", and commits an offset in it.
func (b *testBroker) writeInTransaction(w transactions.Writer, topic *catalog.Topic, offset id.Offset) {
	c, transaction := b.cluster, partitions.Transactional{ID: "t", Add: true}
	builder := batch.NewBuilder(batch.None)
	builder.Append(1, nil, []byte("value"), nil)
	records, err := builder.BuildTransactional(w.Producer, w.Epoch, 0)
	if err != nil {
		c.t.Fatal(err)
	}
	c.until("written", func() bool {
		got := &responses[partitions.ProduceAnswer]{}
		c.leader(at(topic, 1)).node.Router().Produce(at(topic, 1), partitions.Produce{
			Batch: records, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation, Transaction: transaction,
		}, got.take)
		c.until("answered", func() bool { return len(got.all) > 0 })
		return got.only(c.t).Err == nil
	})
	commit := &groups.CommitInTransaction{
		CommitOffsets: *commitTo("g", topic, offset), Transaction: transaction, Producer: w.Producer, ProducerEpoch: w.Epoch,
	}
	c.until("the offset is pending", func() bool { return submit[*groups.Committed](b, commit).Err == nil })
}

func TestTransactionsSurviveTheirCoordinator(t *testing.T) {
	c, topic := newGroupsCluster(t)
	if err := c.brokers[0].sendTransaction(&transactions.Describe{ID: "t"}).Refused(); !errors.Is(err, transactions.ErrUnknownID) {
		t.Fatalf("before the first Init: %v", err)
	}
	init := &transactions.Init{ID: "t", TimeoutMillis: 60_000, Writer: transactions.NoWriter}
	w := transact[*transactions.Initialized](c.brokers[0], init).Writer
	unstable := func() id.Offset { return c.leader(at(topic, 1)).fetch(at(topic, 1), 0).Withheld.Unstable }

	committed := id.Offset(0)
	for i := id.Offset(1); i <= 4; i++ {
		c.brokers[i%3].writeInTransaction(w, topic, i)
		dead := c.leader(transactions.PartitionOf("t"))
		other, commit := c.brokers[dead.id%3], i != 2
		end := &transactions.End{ID: "t", Writer: w, Commit: commit, Bump: true}
		if got := unstable(); got != 1 {
			t.Fatalf("transaction %d withholds %d offsets, want 1", i, got)
		}
		if i > 2 { // the coordinator dies as soon as it has decided, with markers in flight
			dead.node.Router().Transact(end, func(transactions.Answer) { dead.kill() })
			c.run()
		} else {
			dead.kill()
		}
		w = transact[*transactions.Ended](other, end).Writer
		if commit {
			committed = i
		}
		c.until("the marker is applied", func() bool { return unstable() == 0 })
		if got := other.committed("g"); got != committed {
			t.Fatalf("after transaction %d the group's offset is %d, want %d", i, got, committed)
		}
		dead.start()
		c.until("restarted", func() bool { return len(dead.ready) == 1 })
	}
}
