package client

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"

	"github.com/google/go-cmp/cmp"
)

// A record that was sent without a response has an unknown outcome. One that was never sent
// definitely failed.
func TestDeliveryTimeout(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		b.fault = func(int, *protocol.ProduceRequest) fault { return fault{silent: true} }
		c := b.client(t, WithDeliveryTimeout(10*time.Second))
		start := time.Now()
		err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte("lost")})
		var e *Error
		if !errors.Is(err, ErrOutcomeUnknown) || !errors.Is(err, ErrDeliveryTimeout) || !errors.As(err, &e) ||
			e.Code() != protocol.CodeOutcomeUnknown || e.Retriable() || e.Outcome() != protocol.Unknown {
			t.Fatalf("sent and never answered: %v", err)
		}
		if took := time.Since(start); took != 10*time.Second {
			t.Errorf("took %v", took)
		}
		b.mu.Lock()
		b.fault, b.down = nil, true
		b.mu.Unlock()
		b.closeConnections()
		synctest.Wait()
		err = c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte("never sent")})
		if !errors.Is(err, ErrDeliveryTimeout) || errors.Is(err, ErrOutcomeUnknown) || !Retriable(err) {
			t.Fatalf("never sent: %v", err)
		}
		b.mu.Lock()
		b.down = false
		b.mu.Unlock()
		if err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte("back")}); err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff([]string{"back"}, b.values(t, "t", 0)); d != "" {
			t.Error(d)
		}
	})
}

// If the response to a batch is permanently lost, the batches in flight behind it are unknown too.
// Later ones are not.
func TestUnknownSpreadsToWhatWasSentAfter(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		b.fault = func(n int, _ *protocol.ProduceRequest) fault { return fault{silent: n <= 5} }
		c := b.client(t, WithBatchBytes(1), WithDeliveryTimeout(10*time.Second))
		var results []error
		for i := range 8 {
			if err := c.Produce(t.Context(), &Record{Topic: "t", Value: []byte(value(i))}, func(_ *Record, err error) { results = append(results, err) }); err != nil {
				t.Fatal(err)
			}
			pass(time.Second)
		}
		if err := c.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		for i, err := range results {
			if unknown := errors.Is(err, ErrOutcomeUnknown); unknown != (i < 5) || (i >= 5 && err != nil) {
				t.Errorf("record %d: %v", i, err)
			}
		}
		if d := cmp.Diff([]string{"00005", "00006", "00007"}, b.values(t, "t", 0)); d != "" {
			t.Error(d)
		}
	})
}

// A rejected batch leaves a gap in the sequence. Later batches use a new producer ID, and are
// appended once and in order.
func TestRefusedBatchDoesNotStopOthers(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		next := make(chan struct{})
		b.fault = func(n int, _ *protocol.ProduceRequest) fault {
			switch n {
			case 3:
				return fault{code: protocol.CodeBatchTooLarge, held: next}
			case 4:
				close(next)
			}
			return fault{}
		}
		c := b.client(t, WithBatchBytes(1))
		var results []error
		for i := range 10 {
			if err := c.Produce(t.Context(), &Record{Topic: "t", Value: []byte(value(i))}, func(_ *Record, err error) { results = append(results, err) }); err != nil {
				t.Fatal(err)
			}
		}
		if err := c.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		for i, err := range results {
			if rejected := errors.Is(err, protocol.CodeBatchTooLarge); rejected != (i == 2) {
				t.Errorf("record %d: %v", i, err)
			}
		}
		want := append(wantValues(2), wantValues(10)[3:]...)
		if d := cmp.Diff(want, b.values(t, "t", 0)); d != "" {
			t.Error(d)
		}
	})
}

func (b *fakeBroker) forgetProducers() {
	b.mu.Lock()
	defer b.mu.Unlock()
	clear(b.topics["t"].partitions[0].producers)
}

// If a partition has forgotten the producer, the rejected batch and those behind it are definitely
// not appended. They are resent in order under a new ID.
func TestForgottenProducerTakesAnotherID(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		c := b.client(t, WithBatchBytes(1))
		allDelivered(t, produceEach(t, c, 2), 2)
		b.forgetProducers()
		var results []error
		for i := range 8 {
			if err := c.Produce(t.Context(), &Record{Topic: "t", Value: []byte(value(i + 2))}, func(_ *Record, err error) { results = append(results, err) }); err != nil {
				t.Fatal(err)
			}
		}
		if err := c.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		allDelivered(t, results, 8)
		if d := cmp.Diff(wantValues(10), b.values(t, "t", 0)); d != "" {
			t.Error(d)
		}
		if err := c.ProduceExpect(t.Context(), "t", 0, 10, &Record{Value: []byte(value(10))}); err != nil {
			t.Fatal(err)
		}
		b.forgetProducers()
		if err := c.ProduceExpect(t.Context(), "t", 0, 11, &Record{Value: []byte(value(11))}); err != nil {
			t.Errorf("with an expected end: %v", err)
		}
		if d := cmp.Diff(wantValues(12), b.values(t, "t", 0)); d != "" {
			t.Error(d)
		}
	})
}

// A partition that forgot the producer cannot detect a duplicate of an attempt whose response was
// lost. The outcome is unknown, and the batch is never sent under a new ID.
func TestForgottenProducerLeavesUnknownWhatWasSentBefore(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		c := b.client(t)
		allDelivered(t, produceEach(t, c, 2), 2)
		b.fault = func(n int, _ *protocol.ProduceRequest) fault {
			if n == 4 {
				clear(b.topics["t"].partitions[0].producers)
			}
			return fault{dropAfter: n == 3}
		}
		err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte("once")})
		if !errors.Is(err, ErrOutcomeUnknown) || !errors.Is(err, protocol.CodeUnknownProducer) {
			t.Fatalf("forgotten producer: %v", err)
		}
		if err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte("next")}); err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(append(wantValues(2), "once", "next"), b.values(t, "t", 0)); d != "" {
			t.Error(d)
		}
		b.sentOnce(t)
	})
}

// Without idempotence, a lost response is an unknown outcome at once. Nothing is sent twice.
func TestLeaderAcksAreNotSentAgain(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		b.fault = func(n int, _ *protocol.ProduceRequest) fault { return fault{dropAfter: n == 1} }
		c := b.client(t, WithAcks(protocol.AcksLeader))
		if err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte("a")}); !errors.Is(err, ErrOutcomeUnknown) {
			t.Fatal(err)
		}
		if err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte("b")}); err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff([]string{"a", "b"}, b.values(t, "t", 0)); d != "" {
			t.Error(d)
		}
	})
}

func TestTopicRecreated(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		c := b.client(t)
		allDelivered(t, produceEach(t, c, 2), 2)
		b.mu.Lock()
		b.create("t", 2)
		b.mu.Unlock()
		r := (&Record{Topic: "t", Value: []byte("x")}).ToPartition(0)
		if err := c.ProduceSync(t.Context(), r); !errors.Is(err, protocol.CodeTopicRecreated) {
			t.Fatalf("to the old life of the topic: %v", err)
		}
		if err := c.ProduceSync(t.Context(), (&Record{Topic: "t", Value: []byte("y")}).ToPartition(1)); err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff([]string{"y"}, b.values(t, "t", 1)); d != "" {
			t.Error(d)
		}
	})
}

func TestBatchAboveTheBrokersLimitFailsHere(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		b.limits.BatchBytes = 5000
		c := b.client(t)
		err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: bytes.Repeat([]byte("x"), 6000)})
		if !errors.Is(err, protocol.CodeBatchTooLarge) || b.produces != 0 {
			t.Fatalf("%v, %d produces", err, b.produces)
		}
		allDelivered(t, produceEach(t, c, 3), 3)
	})
}

func TestCloseSettlesEverything(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 2)
		b.fault = func(int, *protocol.ProduceRequest) fault { return fault{silent: true} }
		c := b.client(t)
		var sent, lingering error
		if err := c.Produce(t.Context(), (&Record{Topic: "t"}).ToPartition(0), func(_ *Record, err error) { sent = err }); err != nil {
			t.Fatal(err)
		}
		pass(time.Second)
		if err := c.Produce(t.Context(), (&Record{Topic: "t"}).ToPartition(1), func(_ *Record, err error) { lingering = err }); err != nil {
			t.Fatal(err)
		}
		c.Close()
		if !errors.Is(sent, ErrOutcomeUnknown) || !errors.Is(lingering, ErrClosed) || errors.Is(lingering, ErrOutcomeUnknown) {
			t.Errorf("sent: %v; lingering: %v", sent, lingering)
		}
		if err := c.Produce(t.Context(), &Record{Topic: "t"}, nil); !errors.Is(err, ErrClosed) {
			t.Errorf("after Close: %v", err)
		}
		c.Close()
	})
}

// The connection to an unresponsive broker is closed after the request timeout, and the batch is
// resent on a new one.
func TestSilentBrokerIsLeft(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		b.fault = func(n int, _ *protocol.ProduceRequest) fault { return fault{silent: n == 1} }
		c := b.client(t, WithRequestTimeout(5*time.Second))
		if err := c.ProduceSync(t.Context(), &Record{Topic: "t", Value: []byte(value(0))}); err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(wantValues(1), b.values(t, "t", 0)); d != "" || b.produces != 2 {
			t.Errorf("%d produces: %s", b.produces, d)
		}
	})
}

// After a rejection, nothing is sent until all batches in flight have results and the backoff is
// over. It would be out of order.
func TestNothingIsSentWhileOneMustGoAgain(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		first, second := make(chan struct{}), make(chan struct{})
		b.fault = func(n int, _ *protocol.ProduceRequest) fault {
			switch n {
			case 1:
				return fault{code: protocol.CodeNotReady, held: first}
			case 2:
				close(first)
				return fault{held: second}
			}
			return fault{}
		}
		c := b.client(t, WithBatchBytes(1))
		for i := range 5 {
			if err := c.Produce(t.Context(), &Record{Topic: "t", Value: []byte(value(i))}, nil); err != nil {
				t.Fatal(err)
			}
			if i == 1 {
				pass(time.Second) // the first is rejected, the second is in flight
			}
		}
		pass(time.Second)
		if b.produces != 2 {
			t.Errorf("%d sends while the second was in flight", b.produces)
		}
		close(second)
		if err := c.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(wantValues(5), b.values(t, "t", 0)); d != "" {
			t.Error(d)
		}
	})
}

func TestDecideRetry(t *testing.T) {
	first, behind, uncertain := &producerBatch{alone: true}, &producerBatch{}, &producerBatch{alone: true, maybeAppended: true}
	brokerErr := func(c protocol.Code) error { return protocol.NewError(c, "refused") }
	lost := fmt.Errorf("reset: %w", errLost)
	for _, c := range []struct {
		name          string
		err           error
		p             *producerBatch
		idempotent    bool
		want          retryDecision
		maybeAppended bool
	}{
		{"fine", nil, first, true, delivered, false},
		{"not sent", errNotSent, first, false, sendAgain, false},
		{"lost", lost, first, true, sendAgain, true},
		{"lost, not idempotent", lost, first, false, failed, true},
		{"there already", brokerErr(protocol.CodeDuplicate), first, true, delivered, false},
		{"no leader", brokerErr(protocol.CodeNotLeader), first, false, sendAgain, false},
		{"unknown", brokerErr(protocol.CodeOutcomeUnknown), first, true, sendAgain, true},
		{"unknown, not idempotent", brokerErr(protocol.CodeOutcomeUnknown), first, false, failed, true},
		{"overtaken", brokerErr(protocol.CodeOutOfOrderSequence), behind, true, sendAgain, false},
		{"gap", brokerErr(protocol.CodeOutOfOrderSequence), first, true, sendRenewed, false},
		{"gap, and perhaps appended", brokerErr(protocol.CodeOutOfOrderSequence), uncertain, true, failed, false},
		{"overtaken by the first", brokerErr(protocol.CodeUnknownProducer), behind, true, sendAgain, false},
		{"forgotten", brokerErr(protocol.CodeUnknownProducer), first, true, sendRenewed, false},
		{"forgotten, and perhaps appended", brokerErr(protocol.CodeUnknownProducer), uncertain, true, failed, false},
		{"fenced", brokerErr(protocol.CodeFencedProducer), first, true, failed, false},
		{"too large", brokerErr(protocol.CodeBatchTooLarge), first, true, failed, false},
		{"several too large", brokerErr(protocol.CodeBatchTooLarge), &producerBatch{promises: make([]promise, 2)}, false, sendSplit, false},
		{"broken broker", brokerErr(protocol.CodeInternal), first, true, failed, true},
		{"a code to come", &protocol.Error{Code: 999, Retriable: true}, first, true, sendAgain, true},
	} {
		if got := decideRetry(c.err, c.p, c.idempotent); got != c.want {
			t.Errorf("%s: decided %d, want %d", c.name, got, c.want)
		}
		if got := mayHaveHappened(c.err); got != c.maybeAppended {
			t.Errorf("%s: may have happened %v, want %v", c.name, got, c.maybeAppended)
		}
	}
}

// If a deposed leader rejects a batch that may have been appended, the client retries. It trusts
// the current leader.
func TestExpectationRefusedByADeposedLeader(t *testing.T) {
	for term, want := range map[id.Term]error{6: nil, 7: protocol.CodeOffsetMismatch} {
		withFakeClock(t, func(t *testing.T) {
			b := newFakeBroker("t", 1)
			b.topics["t"].partitions[0].term = 7
			b.fault = func(n int, _ *protocol.ProduceRequest) fault {
				switch n {
				case 1:
					return fault{dropAfter: true}
				case 2:
					return fault{code: protocol.CodeOffsetMismatch, end: 5, term: term}
				}
				return fault{}
			}
			c := b.client(t)
			err := c.ProduceExpect(t.Context(), "t", 0, 0, &Record{Value: []byte("once")})
			if !errors.Is(err, want) {
				t.Errorf("refused by a leader of term %d, term 7 has begun: %v", term, err)
			}
			if d := cmp.Diff([]string{"once"}, b.values(t, "t", 0)); d != "" {
				t.Error(d)
			}
		})
	}
}
