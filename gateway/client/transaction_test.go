package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
)

// fakeCoordinator responds to transactional requests from a script. fakeBroker.mu guards it.
type fakeCoordinator struct {
	// faults holds the results of the next requests of each kind. The last one repeats, and 0 succeeds.
	faults map[string][]protocol.Code
	log    []string // the kinds of requests, without consecutive repetitions
	epoch  int16
}

// dropConnection as a fault closes the connection without a response.
const dropConnection protocol.Code = 9999

func (c *fakeCoordinator) handle(s *fakeSession, correlation uint64, m protocol.Message) (handled, connected bool) {
	if c == nil {
		return false, true
	}
	kind, resp := c.respond(m)
	if resp == nil {
		return false, true
	}
	if len(c.log) == 0 || c.log[len(c.log)-1] != kind {
		c.log = append(c.log, kind)
	}
	var code protocol.Code
	if script := c.faults[kind]; len(script) > 0 {
		code, c.faults[kind] = script[0], script[min(1, len(script)-1):]
	}
	switch code {
	case dropConnection:
		return true, false
	case 0:
		s.respond(protocol.EncodeResponse(correlation, resp))
	default:
		s.respond(protocol.EncodeError(correlation, protocol.NewError(code, "a fault")))
	}
	return true, true
}

func (c *fakeCoordinator) respond(m protocol.Message) (kind string, resp protocol.Message) {
	switch m := m.(type) {
	case *protocol.InitTransactionsRequest:
		c.epoch++
		kind = map[bool]string{true: "init", false: "recover"}[m.Producer < 0]
		return kind, &protocol.InitTransactionsResponse{Producer: 7, Epoch: c.epoch}
	case *protocol.EndTransactionRequest:
		kind = map[bool]string{true: "commit", false: "abort"}[m.Commit]
		return kind, &protocol.EndTransactionResponse{Producer: 7, Epoch: m.Epoch + 1}
	case *protocol.ProduceRequest:
		if h, _ := batch.ParseHeader(m.Partitions[0].Batch); m.TransactionalID != "" && h.Transactional() {
			return "produce", produced(protocol.ProducedPartition{})
		}
	case *protocol.CommitOffsetsRequest:
		if m.TransactionalID != "" {
			return "offsets", &protocol.CommitOffsetsResponse{Offsets: make([]protocol.GroupOffset, len(m.Offsets))}
		}
		if len(c.faults["plain offsets"]) > 0 {
			return "plain offsets", &protocol.CommitOffsetsResponse{}
		}
	}
	return "", nil
}

// script sets the coordinator's faults, and returns the requests since the last call.
func (b *fakeBroker) script(faults map[string][]protocol.Code) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.coordinator == nil {
		b.coordinator = new(fakeCoordinator)
	}
	log := strings.Join(b.coordinator.log, " ")
	b.coordinator.faults, b.coordinator.log = faults, nil
	return log
}

func produceOne(tx *Tx) error { return tx.Produce(context.Background(), &Record{Topic: "t"}) }

// outcomeOf names the outcomes that an error matches.
func outcomeOf(err error) string {
	if err == nil {
		return "committed"
	}
	var all []string
	for name, target := range map[string]error{"aborted": ErrAborted, "fenced": ErrFenced, "unknown": ErrOutcomeUnknown} {
		if errors.Is(err, target) {
			all = append(all, name)
		}
	}
	return strings.Join(all, " and ")
}

func TestTransactOutcomes(t *testing.T) {
	type faults = map[string][]protocol.Code
	const fenced = CodeFencedProducer
	for name, c := range map[string]struct {
		faults    faults
		outcome   string
		retriable bool
		requests  string
		next      string // the requests of the next transaction, without faults
	}{
		"no fault": {nil, "committed", false, "init produce commit", "produce commit"},
		"commit repeated": {faults{"commit": {dropConnection, CodeOutcomeUnknown, CodeTransactionBusy, 0}},
			"committed", false, "init produce commit", "produce commit"},
		"commit unconfirmed": {faults{"commit": {dropConnection, CodeNotLeader}},
			"unknown", false, "init produce commit", "commit produce commit"},
		"commit unconfirmed, then denied": {faults{"commit": {dropConnection, CodeNotAuthorized}},
			"unknown", false, "init produce commit", "commit produce commit"},
		"commit never accepted": {faults{"commit": {CodeNotLeader}},
			"aborted", true, "init produce commit abort", "produce commit"},
		"timed out": {faults{"commit": {dropConnection, fenced}},
			"aborted", true, "init produce commit recover", "produce commit"},
		"taken over": {faults{"commit": {fenced}, "recover": {fenced}},
			"fenced", false, "init produce commit recover", ""},
		"taken over after an unconfirmed commit": {faults{"commit": {dropConnection, fenced}, "recover": {fenced}},
			"unknown", false, "init produce commit recover", ""},
		"record rejected": {faults{"produce": {CodeInvalidBatch}},
			"aborted", false, "init produce abort", "produce commit"},
		"record unconfirmed": {faults{"produce": {CodeOutcomeUnknown}},
			"aborted", true, "init produce abort", "produce commit"},
		"sequence lost": {faults{"produce": {CodeUnknownProducer, 0}},
			"aborted", true, "init produce abort", "produce commit"},
		"abort unconfirmed": {faults{"produce": {CodeInvalidBatch}, "abort": {dropConnection}},
			"aborted", false, "init produce abort", "abort produce commit"},
	} {
		t.Run(name, func(t *testing.T) {
			withFakeClock(t, func(t *testing.T) {
				b := newFakeBroker("t", 1)
				b.script(c.faults)
				client := b.client(t, WithTransactionalID("x"), WithAcks(AcksLeader))
				err := client.Transact(t.Context(), produceOne)
				if got := b.script(nil); outcomeOf(err) != c.outcome || Retriable(err) != c.retriable || got != c.requests {
					t.Errorf("%s, retriable %v, after %q: %v", outcomeOf(err), Retriable(err), got, err)
				}
				err = client.Transact(t.Context(), produceOne)
				if got := b.script(nil); got != c.next || (c.next == "") != errors.Is(err, ErrFenced) {
					t.Errorf("next transaction: %v after %q, want %q", err, got, c.next)
				}
			})
		})
	}
}

func TestTransactReplacesATemporaryIDThatWasTakenOver(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		b.script(map[string][]protocol.Code{"commit": {CodeFencedProducer, 0}, "recover": {CodeFencedProducer}})
		c := b.client(t)
		var ids, outcomes []string
		for range 3 {
			outcomes = append(outcomes, outcomeOf(c.Transact(t.Context(), func(tx *Tx) error {
				ids = append(ids, tx.ID())
				return produceOne(tx)
			})))
		}
		if fmt.Sprint(outcomes) != "[aborted committed committed]" || ids[0] == ids[1] || ids[1] != ids[2] {
			t.Errorf("outcomes %v with ids %v", outcomes, ids)
		}
	})
}

func TestTransactRenewsAnIdleID(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		b.script(nil)
		c := b.client(t)
		for range 2 {
			if err := c.Transact(t.Context(), produceOne); err != nil {
				t.Fatal(err)
			}
			pass(maxSessionIdle)
		}
		if got := b.script(nil); got != "init produce commit recover produce commit" {
			t.Errorf("requests: %s", got)
		}
	})
}

func TestTransactReturnsSoonAfterItsContext(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		b.script(nil)
		c := b.client(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		start := time.Now()
		err := c.Transact(ctx, func(tx *Tx) error {
			err := errors.Join(produceOne(tx), tx.Flush(ctx))
			b.away(true)
			return errors.Join(err, produceOne(tx))
		})
		if took := time.Since(start); outcomeOf(err) != "aborted" || !errors.Is(err, context.DeadlineExceeded) ||
			took > time.Second+endGrace {
			t.Errorf("after %v: %v", took, err)
		}
	})
}

func TestTransactAgainstAnOlderBroker(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		c := newFakeBroker("t", 1).client(t)
		err := c.Transact(t.Context(), func(*Tx) error { panic("called") })
		if !errors.Is(err, CodeUnknownAPI) || Retriable(err) {
			t.Errorf("Transact: %v", err)
		}
		if _, err := c.ListTransactions(t.Context()); !errors.Is(err, CodeUnknownAPI) {
			t.Errorf("ListTransactions: %v", err)
		}
	})
}

// An older broker would ignore the transactional id and commit the offsets at once.
func TestTransactionalRequestsAreNotDowngraded(t *testing.T) {
	for want, m := range map[uint16]protocol.Message{
		1: &protocol.CommitOffsetsRequest{}, 2: &protocol.CommitOffsetsRequest{TransactionalID: "x"},
	} {
		conn := &connection{versions: map[protocol.API]uint16{m.API(): 1}, calls: map[uint64]*call{}}
		header, _, err := protocol.ParseRequest(conn.send(m, nil, nil).frame.Payload())
		if err != nil || header.Version != want {
			t.Errorf("%+v is sent in version %d (%v), want %d", m, header.Version, err, want)
		}
	}
}

// Whatever prevents a commit, the records are delivered again and no automatic commit covers them.
func TestGroupTransactRewinds(t *testing.T) {
	for name, c := range map[string]struct {
		faults map[string][]protocol.Code
		during func(*testing.T, *fakeBroker, *Group) error
	}{
		"error":   {during: func(*testing.T, *fakeBroker, *Group) error { return ErrBufferFull }},
		"unknown": {faults: map[string][]protocol.Code{"commit": {dropConnection}}},
		"removed": {faults: map[string][]protocol.Code{"offsets": {CodeUnknownMember}}},
		"rejoined": {during: func(_ *testing.T, b *fakeBroker, _ *Group) error {
			b.away(true)
			pass(10 * time.Second)
			b.away(false)
			pass(10 * time.Second)
			return nil
		}},
		"commit inside": {during: func(t *testing.T, _ *fakeBroker, g *Group) error {
			for _, err := range []error{g.Commit(t.Context()), g.Poll(t.Context()).Err(), g.Transact(t.Context(), nil)} {
				if !errors.Is(err, errInTransaction) {
					t.Errorf("a call from within the transaction: %v", err)
				}
			}
			return ErrBufferFull
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withFakeClock(t, func(t *testing.T) {
				b := newGroupBroker(t, 3)
				b.script(c.faults)
				g := join(t, b.client(t))
				var got []Offset
				process := func(tx *Tx, f Fetches) error {
					for r := range f.Records() {
						got = append(got, r.Offset)
					}
					pass(3 * time.Second) // automatic commits run
					if c.during != nil && len(got) == 3 {
						return c.during(t, b, g)
					}
					return nil
				}
				if err := g.Transact(t.Context(), process); !Retriable(err) {
					t.Fatalf("first transaction: %v", err)
				}
				b.script(nil)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				err := errors.Join(g.Transact(ctx, process), g.Close())
				if err != nil || !slices.Equal(got, []Offset{0, 1, 2, 0, 1, 2}) || len(b.group.offsets) > 0 {
					t.Errorf("processed %v, with the commits %v outside transactions: %v", got, b.group.offsets, err)
				}
			})
		})
	}
}

// TestGroupTransactRewindsWithoutACommit fails the first commit of a group that starts at the end.
func TestGroupTransactRewindsWithoutACommit(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newGroupBroker(t, 3)
		b.script(map[string][]protocol.Code{"plain offsets": {protocol.CodeInternal}})
		g := join(t, b.client(t), GroupFrom(FromEnd()))
		pass(time.Second)
		b.fill(t, 0, 2, 1)
		var got []Offset
		process := func(_ *Tx, f Fetches) error {
			for r := range f.Records() {
				got = append(got, r.Offset)
			}
			return nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := g.Transact(ctx, process); !errors.Is(err, ErrAborted) {
			t.Fatalf("first transaction: %v", err)
		}
		b.script(nil)
		if err := g.Transact(ctx, process); err != nil || !slices.Equal(got, []Offset{3, 4}) {
			t.Errorf("processed %v: %v", got, err)
		}
	})
}
