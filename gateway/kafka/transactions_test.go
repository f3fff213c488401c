package kafka

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// transacting is a broker whose coordinators the test controls.
type transacting struct {
	stubBroker
	coordinate func(transactions.Request, func(transactions.Answer))
	producers  func() []partitions.ActiveProducer
	marked     *[]partitions.Marker
}

func newTransacting(t testing.TB, err error) *transacting {
	b := &transacting{stubBroker: newStubBroker(t, err), marked: new([]partitions.Marker)}
	state := *b.state
	state.Topics = state.Topics.With(transactions.TopicID, &catalog.Topic{ID: transactions.TopicID, Name: transactions.TopicName})
	b.state, b.coordinate = &state, b.stubBroker.Transact
	return b
}

func (b *transacting) Refresh(done func(error)) { done(nil) }

func (b *transacting) Transact(q transactions.Request, done func(transactions.Answer)) {
	b.coordinate(q, done)
}

func (b *transacting) Producers(_ id.Partition, done func([]partitions.ActiveProducer, error)) {
	done(b.producers(), nil)
}

func (b *transacting) Mark(_ id.Partition, m partitions.Marker, done func(partitions.MarkerAnswer)) {
	*b.marked = append(*b.marked, m)
	done(partitions.MarkerAnswer{})
}

// line is a session whose requests are numbered from 0.
type line struct {
	t        *testing.T
	session  *Session
	shared   *exchange.Shared
	response func(int) kmsg.Response
	requests []kmsg.Request
}

func newLine(t *testing.T, b exchange.Broker) *line {
	s, shared, frames := newTestSession(b)
	l := &line{t: t, session: s, shared: shared}
	l.response = func(i int) kmsg.Response {
		resp, body := l.requests[i].ResponseKind(), (*frames)[i].Payload()[4:]
		if resp.IsFlexible() && resp.Key() != keyApiVersions {
			body = body[1:]
		}
		if err := resp.ReadFrom(body); err != nil {
			t.Fatal(err)
		}
		return resp
	}
	return l
}

func (l *line) send(r kmsg.Request) {
	l.requests = append(l.requests, r)
	payload := kmsg.NewRequestFormatter().AppendRequest(nil, r, 7)[4:]
	if _, err := l.session.Take(payload, l.shared.Bytes.Hold(), time.Time{}); err != nil {
		l.t.Fatal(err)
	}
}

func (l *line) roundTrip(r kmsg.Request) kmsg.Response {
	l.send(r)
	return l.response(len(l.requests) - 1)
}

// transactionRequests returns every version of the requests that a producer sends to coordinators.
func transactionRequests() (all []kmsg.Request) {
	for i := range apis {
		a := &apis[i]
		for version := a.minVersion; version <= a.maxVersion && slices.Contains([]int16{22, 24, 25, 26, 28}, a.key); version++ {
			r := single(a)
			switch r := r.(type) {
			case *kmsg.InitProducerIDRequest:
				r.TransactionalID = new("ab")
			case *kmsg.AddPartitionsToTxnRequest:
				r.Topics[0].Partitions[0] = 0
			case *kmsg.TxnOffsetCommitRequest:
				r.Topics[0].Partitions[0].Partition = 0
				r.Topics[0].TopicID = uuidOf(1, catalog.FirstUserTopic)
			}
			r.SetVersion(version)
			all = append(all, r)
		}
	}
	return all
}

func errorCodes(resp kmsg.Response) []int16 {
	return slices.DeleteFunc(codesIn(reflect.ValueOf(resp)), func(code int16) bool { return code == codeNone })
}

func TestTemporaryFailuresOfTransactionsAreRetriable(t *testing.T) {
	temporary := []error{
		partitions.ErrNotLeader, partitions.ErrStaleLeader, partitions.ErrNotReady, partitions.ErrThrottled,
		partitions.ErrDiskFull, partitions.ErrUnavailable, partitions.ErrDamaged, partitions.ErrUnknownTopic,
		partitions.ErrPoisoned, partitions.ErrClosed, catalog.ErrLevel, errors.New("surprise"),
	}
	for _, row := range transactionCodes {
		temporary = append(temporary, fmt.Errorf("%w: %w", row.sentinel, partitions.ErrOutcomeUnknown))
	}
	for _, err := range temporary {
		for _, r := range transactionRequests() {
			codes := errorCodes(newLine(t, newTransacting(t, err)).roundTrip(r))
			if !slices.Equal(codes, []int16{codeCoordinatorNotAvailable}) {
				t.Errorf("%T version %d returned %v for %q", r, r.GetVersion(), codes, err)
			}
		}
	}
}

func TestOnlyRequestsWithoutEffectAreSentAgain(t *testing.T) {
	for _, err := range []error{partitions.ErrNotLeader, partitions.ErrOutcomeUnknown} {
		for _, r := range transactionRequests() {
			b, attempts := newTransacting(t, nil), 0
			b.coordinate = func(q transactions.Request, done func(transactions.Answer)) {
				attempts++
				done(q.Refuse(map[int]error{1: err}[attempts]))
			}
			newLine(t, b).roundTrip(r)
			want := 1
			if kmsg.Key(r.Key()) == kmsg.TxnOffsetCommit {
				want = 0 // it goes to the group's coordinator
			} else if err == partitions.ErrNotLeader && kmsg.Key(r.Key()) != kmsg.InitProducerID {
				want = 2
			}
			if attempts != want {
				t.Errorf("%T version %d was sent %d times after %q, want %d", r, r.GetVersion(), attempts, err, want)
			}
		}
	}
}

func TestEndTxnIsStampedWhenItIsRead(t *testing.T) {
	b := newTransacting(t, nil)
	var stamps []partitions.TransactionNumber
	var completeEnlist func(transactions.Answer)
	b.coordinate = func(q transactions.Request, done func(transactions.Answer)) {
		if end, ok := q.(*transactions.End); ok {
			stamps = append(stamps, end.Stamp)
			done(&transactions.Ended{Outcome: transactions.Outcome{Err: partitions.ErrTransactionBusy}, Number: 9})
			return
		}
		completeEnlist = done
	}
	l := newLine(t, b)
	add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: "p", Group: "g"}
	end := func(version int16, name string) *kmsg.EndTxnRequest {
		return &kmsg.EndTxnRequest{Version: version, TransactionalID: name}
	}
	l.send(add)
	completeEnlist(&transactions.Enlisted{Number: 5})
	l.send(add)
	l.send(end(3, "p")) // waits in the backlog
	completeEnlist(&transactions.Enlisted{Number: 7})
	l.send(end(3, "p"))
	l.send(end(3, "other"))
	l.send(end(1, "p"))
	l.send(&kmsg.ApiVersionsRequest{Version: 3})
	l.send(end(1, "p"))
	if want := []partitions.TransactionNumber{5, 9, 0, transactions.AnyNumber, 9}; !slices.Equal(stamps, want) {
		t.Errorf("stamps are %v, want %v", stamps, want)
	}
}

func TestStampsAreBounded(t *testing.T) {
	var s stamps
	name := func(i int) string { return fmt.Sprint(strings.Repeat("x", 100), i) }
	for i := 1; i <= 10_000; i++ {
		s.set(name(i), partitions.TransactionNumber(i))
		if recent := max(i-100, 1); s.get(name(recent)) != partitions.TransactionNumber(recent) {
			t.Fatalf("id %d is forgotten after %d", recent, i)
		}
	}
	if n := len(s.current) + len(s.previous); n*(100+stampOverhead) > 2*stampBytes {
		t.Errorf("%d stamps are kept", n)
	}
}

func transactionalProduce(t *testing.T) *kmsg.ProduceRequest {
	builder := batch.NewBuilder(batch.None)
	builder.Append(1, nil, []byte("a"), nil)
	records, err := builder.BuildTransactional(transactions.FirstProducer, 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	return &kmsg.ProduceRequest{Version: 12, TransactionID: new("ab"), Acks: -1, Topics: []kmsg.ProduceRequestTopic{{
		Topic: "ab", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}},
	}}}
}

func TestTransactionalIDNeedsItsACL(t *testing.T) {
	rule := func(op catalog.Operation, of catalog.ResourceType) catalog.Rule {
		return catalog.Rule{Resource: of, Pattern: catalog.PatternLiteral, Name: "ab", Principal: "User:ann", Host: "*",
			Operation: op, Permission: catalog.PermissionAllow}
	}
	for r, needed := range map[kmsg.Request]catalog.Operation{
		transactionalProduce(t):                                                            catalog.OperationWrite,
		&kmsg.InitProducerIDRequest{TransactionalID: new("ab")}:                            catalog.OperationWrite,
		&kmsg.FindCoordinatorRequest{Version: 3, CoordinatorType: 1, CoordinatorKey: "ab"}: catalog.OperationDescribe,
	} {
		for _, op := range []catalog.Operation{catalog.OperationCreate, catalog.OperationDescribe, catalog.OperationWrite} {
			b := newTransacting(t, nil)
			b.state.Security = &catalog.Security{Rules: []catalog.Rule{
				rule(catalog.OperationAll, catalog.ResourceTopic), rule(op, catalog.ResourceTransactionalID),
			}}
			want := []int16{deniedCodes[catalog.ResourceTransactionalID]}
			if op == needed || op == catalog.OperationWrite {
				want = nil
			}
			if got := errorCodes(sendAsAnn(t, b, r)); !slices.Equal(got, want) {
				t.Errorf("%T with %v permission returned %v, want %v", r, op, got, want)
			}
		}
	}
}

func TestListTransactionsReadsEveryPage(t *testing.T) {
	b := newTransacting(t, nil)
	b.coordinate = func(q transactions.Request, done func(transactions.Answer)) {
		list := q.(*transactions.List)
		name := fmt.Sprintf("%02d", list.Number)
		if list.After != "" {
			name = list.After + "+"
		}
		done(&transactions.Listed{Transactions: []transactions.Transaction{{ID: name}}, More: list.After == ""})
	}
	resp := newLine(t, b).roundTrip(kmsg.NewPtrListTransactionsRequest()).(*kmsg.ListTransactionsResponse)
	if all := resp.TransactionStates; len(all) != 32 || all[31].TransactionalID != "15+" {
		t.Errorf("listed %+v, want two ids of each of 16 partitions", all)
	}
	b.err = partitions.ErrNotReady
	resp = newLine(t, b).roundTrip(kmsg.NewPtrListTransactionsRequest()).(*kmsg.ListTransactionsResponse)
	if resp.ErrorCode != codeCoordinatorLoading || len(resp.TransactionStates) > 0 {
		t.Errorf("without leaders the response is %+v", resp)
	}
}

func TestWriteTxnMarkersMarksOnlyOrphans(t *testing.T) {
	orphan := partitions.Marker{Producer: 5, Epoch: 3, Number: 7}
	for _, c := range []struct {
		name   string
		abort  error
		ends   bool // the transaction ends while the coordinator is asked
		code   int16
		marked []partitions.Marker
	}{
		{"open", nil, true, codeNone, nil},
		{"orphan", partitions.ErrTransactionState, false, codeNone, []partitions.Marker{orphan}},
		{"orphan of a lost id", transactions.ErrUnknownID, false, codeNone, []partitions.Marker{orphan}},
		{"just committed", partitions.ErrTransactionState, true, codeInvalidTransactionState, nil},
		{"committing", partitions.ErrTransactionBusy, false, codeNotLeader, nil},
		{"no coordinator", partitions.ErrNotReady, false, codeNotLeader, nil},
	} {
		b := newTransacting(t, nil)
		open := partitions.OpenTransaction{ID: "p", Producer: 5, Epoch: 2, Number: 7}
		b.producers = func() []partitions.ActiveProducer {
			return []partitions.ActiveProducer{{Producer: 4}, {Producer: 5, Epoch: 2, Open: open}}
		}
		b.coordinate = func(q transactions.Request, done func(transactions.Answer)) {
			if c.ends {
				open.Number = 0
			}
			done(q.Refuse(c.abort))
		}
		resp := newLine(t, b).roundTrip(&kmsg.WriteTxnMarkersRequest{Version: 1, Markers: []kmsg.WriteTxnMarkersRequestMarker{{
			ProducerID: 5, ProducerEpoch: 2, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "ab", Partitions: []int32{0}}},
		}}})
		if codes := codesIn(reflect.ValueOf(resp)); codes[0] != c.code || !slices.Equal(*b.marked, c.marked) {
			t.Errorf("%s: code %d and markers %+v, want %d and %+v", c.name, codes[0], *b.marked, c.code, c.marked)
		}
	}
}

// logged is a broker whose partitions have one batch at each offset: a record (r), a marker (m), an
// aborted record (a) or one of an open transaction (o). Its first epoch ends at offset 1.
type logged struct {
	*transacting
	log string
}

func (b logged) ListOffsets(_ id.Partition, _ partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	done(partitions.OffsetAnswer{Offset: 1, Epoch: 1, Term: 2, HighWatermark: id.Offset(len(b.log))})
}

func (b logged) Fetch(_ id.Partition, q partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	a, committed := partitions.FetchAnswer{HighWatermark: id.Offset(len(b.log))}, q.Isolation == partitions.ReadCommitted
	builder := batch.NewBuilder(batch.None)
	builder.Append(1, nil, []byte("a"), nil)
	one, _ := builder.Build(-1, -1, -1)
	switch kind := b.log[q.Offset]; {
	case kind == 'm':
		one = batch.NewMarker(batch.Marker{Producer: 1, Number: 1}, 1)
	case kind == 'a' && committed:
		one = batch.Hole(q.Offset, q.Offset+1)
	}
	if !committed || !strings.Contains(b.log[:q.Offset+1], "o") {
		batch.Stamp(one, q.Offset, 2)
		a.Batches = [][]byte{one}
	}
	done(a)
	return func() {}
}

func TestEpochEndsBehindMarkersAndAbortedRecords(t *testing.T) {
	for log, want := range map[string]int64{
		"r": 1, "rr": 1, "rm": 2, "rmamrm": 4, "rmom": 2, "ommr": 3, "r" + strings.Repeat("m", 100): 1 + maxEpochReads,
	} {
		resp := newLine(t, logged{newTransacting(t, nil), log}).roundTrip(&kmsg.OffsetForLeaderEpochRequest{
			Topics: []kmsg.OffsetForLeaderEpochRequestTopic{{
				Topic: "ab", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{LeaderEpoch: 1}},
			}},
		}).(*kmsg.OffsetForLeaderEpochResponse)
		if got := resp.Topics[0].Partitions[0]; got.EndOffset != want || got.ErrorCode != codeNone {
			t.Errorf("in the log %q, epoch 1 ends at %d with code %d, want %d", log, got.EndOffset, got.ErrorCode, want)
		}
	}
}

func TestTransactionThatContinuesInAnotherTopicCanAbort(t *testing.T) {
	s, _, _ := newTestSession(newStubBroker(t, nil))
	c := &call{session: s, api: &produceAPI, version: produceAddsVersion}
	if got := c.produceCode(partitions.ErrUnknownProducer, true); got != codeTransactionAbortable {
		t.Errorf("got code %d, want %d", got, codeTransactionAbortable)
	}
}
