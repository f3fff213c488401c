package appcheck_test

import (
	"testing"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// attempt sends a record with the key "k". Unless sequence is batch.NoSequence, it is idempotent.
func (c *client) attempt(value string, sequence int32) {
	b := batch.NewBuilder(batch.None)
	b.Append(c.broker.Now().Time, []byte("k"), []byte(value), nil)
	producer, epoch := id.Producer(7), int16(0)
	if sequence == batch.NoSequence {
		producer, epoch = batch.NoProducer, batch.NoEpoch
	}
	built, err := b.Build(producer, epoch, sequence)
	c.w.must(err)
	q := partitions.Produce{Batch: built, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation}
	await(c.w, func(done func(partitions.ProduceAnswer)) { c.broker.Produce(c.partition("orders"), q, done) })
}

// deposed is a leader that answers writes without replicating them.
type deposed struct {
	exchange.Broker
	err error
}

func (d deposed) Produce(_ id.Partition, _ partitions.Produce, done func(partitions.ProduceAnswer)) {
	done(partitions.ProduceAnswer{Err: d.err})
}

func (c *client) atDeposedLeader(err error) *client {
	other := *c
	other.broker = c.Observe(deposed{c.broker, err})
	return &other
}

func TestAcknowledgedWriteIsMissing(t *testing.T) {
	w := newWorld(t)
	c := w.start("shop")
	c.atDeposedLeader(nil).produce("a")
	if w.checker.Pending() == "" || len(w.checker.Findings(atLeastOnce, true)) > 0 {
		t.Error("the write had no time to be replicated")
	}
	w.expect(atLeastOnce, `acknowledged-lost: a record with key "a"...orders/0 offset 0...use acks=all`)
	c.produce("ba") // the acknowledgement never arrived
	w.expect(atLeastOnce)
}

func TestReusedSequenceLosesARecord(t *testing.T) {
	w := newWorld(t)
	c := w.start("shop")
	c.attempt("1", 0)
	c.attempt("1", 0)
	w.expect(exactlyOnce)
	c.attempt("2", 0)
	w.expect(atLeastOnce, "acknowledged-lost...had used sequence 0 of producer 7")
	if got, want := w.events[len(w.events)-1].Detail, `key "k", producer 7 epoch 0 sequence 0, taken for a retry`; got != want {
		t.Errorf("the event has %q, want %q", got, want)
	}
}

func TestProducerWithAGapNeverRecovers(t *testing.T) {
	w := newWorld(t)
	c := w.start("shop")
	c.attempt("first", 0)
	for range 9 {
		c.attempt("next", 2)
	}
	w.expect(atLeastOnce, "(write-failed)")
	c.attempt("next", 2)
	w.expect(atLeastOnce, "producer-never-recovered: orders/0 rejected the last 10 writes...sequence 2", "(write-failed)")
	c.attempt("next", 1)
	w.expect(atLeastOnce)
	c.Rejected("broker-a:1", "Produce", []protocol.Code{protocol.CodeBatchTooLarge})
	w.expect(atLeastOnce, "(write-failed)...BATCH_TOO_LARGE")
}

func TestProducerFallsSilent(t *testing.T) {
	w := newWorld(t)
	c := w.start("shop")
	for range 10 {
		c.produce("a")
	}
	c.ConnectionFailed("disconnected", "broker-a:1")
	w.expect(atLeastOnce)
	w.sleep(30 * time.Second)
	w.expect(atLeastOnce, "(producer-never-recovered): shop made 10 writes")
	c.Exit()
	w.expect(atLeastOnce)
}

func TestRetryIsOvertaken(t *testing.T) {
	w := newWorld(t)
	c := w.start("shop")
	c.atDeposedLeader(partitions.ErrNotLeader).attempt("1", batch.NoSequence)
	c.attempt("2", batch.NoSequence)
	c.attempt("1", batch.NoSequence)
	w.expect(atLeastOnce, `(reordered): orders/0 offset 1 (key "k") was overtaken by offset 0`)
}

func TestRequiredOrder(t *testing.T) {
	w := newWorld(t)
	w.checker.RequireOrder("orders", func(value []byte) int { return int(value[0] - '0') })
	w.expect(atLeastOnce, `(idle): the order of topic "orders" was not checked`)
	c := w.start("shop")
	for _, value := range []string{"1", "3", "1", "4"} {
		c.attempt(value, batch.NoSequence)
	}
	c.produce("0") // another key
	w.expect(atLeastOnce)
	c.attempt("2", batch.NoSequence)
	w.expect(atLeastOnce, "reordered: orders/0 offset 5...number 2, but offset 3 already has number 4")
}

func TestRetryInAnotherPartition(t *testing.T) {
	w := newWorldWith(t, "topic orders partitions 2")
	c := w.start("shop")
	c.atDeposedLeader(partitions.ErrNotLeader).attempt("1", batch.NoSequence)
	w.expect(atLeastOnce, "(write-failed)")
	c.index = 1
	c.attempt("1", batch.NoSequence)
	w.expect(atLeastOnce)
}

func TestUnacknowledgedWriteIsMissing(t *testing.T) {
	w := newWorld(t)
	c, b := w.start("shop").atDeposedLeader(nil), batch.NewBuilder(batch.None)
	b.Append(c.broker.Now().Time, nil, nil, nil)
	built, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	w.must(err)
	c.broker.Produce(c.partition("orders"), partitions.Produce{Batch: built, Acks: partitions.AcksNone}, func(partitions.ProduceAnswer) {})
	w.expect(atLeastOnce, "(write-failed)...acks=0")
}
