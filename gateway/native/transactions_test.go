package native

import (
	"bytes"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"testing"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

func markerAt(offset id.Offset) []byte {
	b := batch.NewMarker(batch.Marker{Producer: transactions.FirstProducer, Number: 1, Commit: true}, testStart)
	batch.Stamp(b, offset, 7)
	return b
}

// spans describes batches by their offsets and record counts.
func spans(t *testing.T, batches [][]byte) string {
	var all []string
	for _, b := range batches {
		h, err := batch.Verify(b)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, fmt.Sprintf("%d-%d:%d", h.BaseOffset, h.NextOffset(), h.Records))
	}
	return strings.Join(all, " ")
}

func TestHideMarkers(t *testing.T) {
	records := func(offset id.Offset) []byte {
		b := batchOf(t, "v", 2, testStart)
		batch.Stamp(b, offset, 7)
		return b
	}
	for want, batches := range map[string][][]byte{
		"0-2:2 2-4:2":          {records(0), records(2)},
		"0-2:2 2-9:0 9-11:2":   {records(0), markerAt(2), batch.Hole(3, 8), markerAt(8), records(9)},
		"0-1:0 1-3:2 3-4:0":    {markerAt(0), records(1), markerAt(3)},
		"0-1:0 5-6:0":          {markerAt(0), markerAt(5)}, // a gap stays visible
		"0-1:0 1-2147483648:0": {markerAt(0), batch.Hole(1, math.MaxInt32+1)},
	} {
		before := spans(t, batches)
		if got := spans(t, hideMarkers(batches)); got != want || spans(t, batches) != before {
			t.Errorf("%s becomes %s, want %s", before, got, want)
		}
	}
}

func transactionalProduce(t *testing.T) *protocol.ProduceRequest {
	builder := batch.NewBuilder(batch.None)
	builder.Append(testStart, nil, []byte("v"), nil)
	data, err := builder.BuildTransactional(transactions.FirstProducer, 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	req := produceTo("orders", 0, data)
	req.TransactionalID = "copier"
	return req
}

func transactionalCommit() *protocol.CommitOffsetsRequest {
	return &protocol.CommitOffsetsRequest{
		Group: "team", TransactionalID: "copier", Offsets: []protocol.OffsetCommit{{Topic: "orders"}},
	}
}

func TestTransactionalWritesNeedTheID(t *testing.T) {
	others := []permission{{catalog.OperationAll, catalog.ResourceTopic}, {catalog.OperationAll, catalog.ResourceGroup}}
	for op, want := range map[catalog.Operation]protocol.Code{
		catalog.OperationDescribe: protocol.CodeNotAuthorized, catalog.OperationWrite: 0,
	} {
		for _, req := range []protocol.Message{transactionalProduce(t), transactionalCommit()} {
			b := newFakeBroker(t, topic("orders", 1))
			b.apply(catalog.Raise{Level: catalog.NewestLevel})
			c := newClientWith(t, b, append(others, permission{op, catalog.ResourceTransactionalID})...)
			if e := c.roundTrip(req).err; codeOf(e) != want {
				t.Errorf("%v with %v: %v, want %v", req.API(), op, e, want)
			}
		}
	}
}

func TestBatchMustMatchTheTransactionalID(t *testing.T) {
	b := newFakeBroker(t, topic("orders", 1))
	b.apply(catalog.Raise{Level: catalog.NewestLevel})
	c := newSessionClient(t, b, exchange.Limits{})
	for name, change := range map[string]func(*protocol.ProduceRequest){
		"no id":       func(r *protocol.ProduceRequest) { r.TransactionalID = "" },
		"plain batch": func(r *protocol.ProduceRequest) { r.Partitions[0].Batch = batchOf(t, "v", 1, testStart) },
		"marker":      func(r *protocol.ProduceRequest) { r.Partitions[0].Batch = markerAt(0) },
		"records": func(r *protocol.ProduceRequest) {
			w := protocol.NewRecordsWriter()
			w.Append(protocol.Record{Timestamp: testStart})
			r.Partitions[0].Batch, r.Partitions[0].Records = nil, w.Records()
		},
	} {
		req := transactionalProduce(t)
		change(req)
		e := as[*protocol.ProduceResponse](t, c.roundTrip(req)).Partitions[0].Err
		if codeOf(e) != protocol.CodeInvalidBatch || len(b.calls) > 0 {
			t.Errorf("%s: %v after %v", name, e, b.calls)
		}
	}
}

// coordinating is a broker with transactional ids, and with an open transaction in each partition.
type coordinating struct {
	*fakeBroker
	ids      []string // sorted
	abortErr error
	ends     bool // the transaction ends while its coordinator is asked
	open     int
	markers  []partitions.Marker
}

func (b *coordinating) Transact(q transactions.Request, done func(transactions.Answer)) {
	list, ok := q.(*transactions.List)
	if !ok {
		if b.ends {
			b.open = 0
		}
		done(q.Refuse(b.abortErr))
		return
	}
	page := new(transactions.Listed)
	for _, name := range b.ids {
		if name <= list.After || transactions.PartitionOf(name) != q.At() {
			continue
		}
		page.More = len(page.Transactions) == 70
		if page.More {
			break
		}
		page.Transactions = append(page.Transactions, transactions.Transaction{ID: name})
	}
	done(page)
}

func (b *coordinating) Describe(_ id.Partition, done func(partitions.Status)) {
	done(partitions.Status{
		Ready: true, HighWatermark: 10, Withheld: partitions.Withheld{Unstable: 3, Unreadable: 4}, OpenTransactions: b.open,
		OldestTransaction: partitions.OpenTransaction{ID: "copier", Producer: 5, Epoch: 2, Number: 9, First: 7},
	})
}

func (b *coordinating) Mark(_ id.Partition, m partitions.Marker, done func(partitions.MarkerAnswer)) {
	b.markers = append(b.markers, m)
	done(partitions.MarkerAnswer{})
}

func newCoordinating(t *testing.T) *coordinating {
	b := &coordinating{fakeBroker: newFakeBroker(t, topic("orders", 1)), open: 1}
	b.apply(catalog.Raise{Level: catalog.NewestLevel})
	return b
}

func TestListTransactionsInPages(t *testing.T) {
	b := newCoordinating(t)
	for i := range 2*transactionsPage + 1 {
		b.ids = append(b.ids, fmt.Sprintf("id-%05d", i))
	}
	c := newSessionClient(t, b, exchange.Limits{})
	var got []string
	pages := 0
	for req, more := new(protocol.ListTransactionsRequest), true; more && pages < 10; pages++ {
		resp := as[*protocol.ListTransactionsResponse](t, c.roundTrip(req))
		for _, listed := range resp.Transactions {
			got, req.After = append(got, listed.ID), listed.ID
		}
		more = resp.More
	}
	slices.Sort(got)
	if pages != 3 || !slices.Equal(got, b.ids) {
		t.Errorf("got %d of %d ids in %d pages", len(got), len(b.ids), pages)
	}
	if e := c.roundTrip(&protocol.ListTransactionsRequest{States: []string{"Open"}}).err; codeOf(e) != protocol.CodeInvalidRequest {
		t.Errorf("an unknown state: %v", e)
	}
}

func TestAbortPartitionTransaction(t *testing.T) {
	orphan := []partitions.Marker{{Producer: 5, Epoch: 3, Number: 9}}
	for name, row := range map[string]struct {
		number   int64
		abortErr error
		ends     bool
		want     protocol.Code
		markers  []partitions.Marker
		audit    string
	}{
		"known":          {number: 9, audit: `"transaction aborted"`},
		"orphan":         {abortErr: partitions.ErrTransactionState, markers: orphan, audit: "orphaned transaction aborted"},
		"unknown id":     {abortErr: transactions.ErrUnknownID, markers: orphan, audit: "orphaned transaction aborted"},
		"still ending":   {abortErr: partitions.ErrTransactionBusy, want: protocol.CodeTransactionBusy},
		"no coordinator": {abortErr: partitions.ErrNotLeader, want: protocol.CodeNotLeader},
		"just ended":     {abortErr: partitions.ErrTransactionState, ends: true, want: protocol.CodeTransactionState},
		"other number":   {number: 8, want: protocol.CodeTransactionState},
	} {
		b := newCoordinating(t)
		b.abortErr, b.ends = row.abortErr, row.ends
		var log bytes.Buffer
		policy := &access.Policy{Audit: access.NewAudit(slog.New(slog.NewJSONHandler(&log, nil)))}
		c := newSessionClient(t, exchange.Audited(b, policy.Begin(access.Peer{Certificate: "ann"})), exchange.Limits{})
		log.Reset()
		a := c.roundTrip(&protocol.AbortPartitionTransactionRequest{Topic: "orders", Number: row.number})
		if codeOf(a.err) != row.want || !slices.Equal(b.markers, row.markers) {
			t.Errorf("%s: %v, with the markers %v", name, a.err, b.markers)
		}
		if !strings.Contains(log.String(), row.audit) || row.audit == "" && log.Len() > 0 {
			t.Errorf("%s: the audit log has %q", name, &log)
		}
		want := protocol.AbortedTransaction{ID: "copier", Number: 9, Orphan: row.markers != nil}
		if resp, ok := a.message.(*protocol.AbortPartitionTransactionResponse); ok && resp.AbortedTransaction != want {
			t.Errorf("%s: got %+v, want %+v", name, resp, want)
		}
	}
}

func TestDescribeTopicHidesTheTransactionalID(t *testing.T) {
	describeTopic := permission{catalog.OperationDescribe, catalog.ResourceTopic}
	for want, rights := range map[string][]permission{
		"": {describeTopic}, "copier": {describeTopic, {catalog.OperationDescribe, catalog.ResourceTransactionalID}},
	} {
		b := newCoordinating(t)
		c := newClientWith(t, b.fakeBroker, rights...)
		c.session.broker = b
		p := as[*protocol.DescribeTopicResponse](t, c.roundTrip(&protocol.DescribeTopicRequest{Topic: "orders"})).Partitions[0]
		if p.HighWatermark != 10 || p.StableOffset() != 7 || p.ReadableEnd() != 6 || p.Transactions.Oldest.ID != want {
			t.Errorf("with %v: %+v", rights, p.Transactions)
		}
	}
}

func TestTemporaryPrefixMatchesTheCoordinator(t *testing.T) {
	if protocol.TemporaryIDPrefix != transactions.TemporaryPrefix {
		t.Errorf("clients use %q, but coordinators expire %q", protocol.TemporaryIDPrefix, transactions.TemporaryPrefix)
	}
}
