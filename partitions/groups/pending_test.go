package groups

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/id"
)

func inTransaction(producer id.Producer, p id.Partition, offset id.Offset) *CommitInTransaction {
	return &CommitInTransaction{
		CommitOffsets: *committing("g", Commit{Partition: p, Offset: offset}),
		Transaction:   partitions.Transactional{ID: fmt.Sprint("id-", producer), Add: true}, Producer: producer,
	}
}

func marker(producer id.Producer, n partitions.TransactionNumber, commit bool) *EndTransaction {
	return &EndTransaction{Marker: partitions.Marker{Producer: producer, Number: n, Commit: commit}}
}

// enlisted answers the oldest enlist.
func (h *host) enlisted(n partitions.TransactionNumber, err error) {
	h.t.Helper()
	e := h.enlists[0]
	h.enlists = h.enlists[1:]
	h.c.Enlisted(partitions.EnlistAnswer{Request: e.Request, Number: n, Err: err}, h.now)
	h.run()
}

// pend commits offsets in the transaction with number n.
func (h *host) pend(q *CommitInTransaction, n partitions.TransactionNumber) error {
	h.t.Helper()
	request := h.send(q)
	h.enlisted(n, nil)
	return answer[*Committed](h, request).Err
}

// offsetOf returns the committed offset of group g, or -1, and whether an offset is pending.
func (h *host) offsetOf(p id.Partition) (offset id.Offset, unstable bool) {
	h.t.Helper()
	offset = -1
	q := FetchOffsets{Group: "g", Partitions: []id.Partition{p}, Pending: IgnorePending}
	for _, o := range ask[*Fetched](h, &q).Offsets {
		offset = o.Offset
	}
	stable := q
	stable.Pending = ReportPending
	a := ask[*Fetched](h, &stable)
	if len(a.Unstable) > 0 && len(a.Offsets) > 0 {
		h.t.Errorf("an unstable partition has an offset: %+v", a)
	}
	return offset, len(a.Unstable) > 0
}

func (h *host) wantOffset(p id.Partition, want id.Offset, wantUnstable bool) {
	h.t.Helper()
	if got, unstable := h.offsetOf(p); got != want || unstable != wantUnstable {
		h.t.Fatalf("%v: offset %d, unstable %v; want %d, %v", p, got, unstable, want, wantUnstable)
	}
}

func TestMarkerEndsOnlyItsTransaction(t *testing.T) {
	h := newHost(t, Limits{})
	expect(t, "pend", h.pend(inTransaction(1, first, 5), 10), nil)
	h.wantOffset(first, -1, true)
	h.wantOffset(second, -1, false)
	h.failOver()
	h.send(marker(2, 10, true))
	h.wantOffset(first, -1, true)
	h.send(marker(1, 10, true))
	h.wantOffset(first, 5, false)

	expect(t, "pend", h.pend(inTransaction(1, first, 6), 11), nil)
	expect(t, "repeated marker", ask[*Done](h, marker(1, 10, true)).Err, nil)
	h.wantOffset(first, 5, true)
	expect(t, "older transaction", h.pend(inTransaction(1, first, 9), 10), partitions.ErrTransactionState)
	h.send(marker(1, 11, false))
	h.wantOffset(first, 5, false)
	if h.machine.Snapshot()[0] != plainSnapshotVersion {
		t.Error("an ended transaction is still stored")
	}
}

func TestLaterTransactionAbortsAnOrphan(t *testing.T) {
	h := newHost(t, Limits{})
	expect(t, "pend", h.pend(inTransaction(1, first, 5), 10), nil)
	expect(t, "pend", h.pend(inTransaction(1, second, 6), 11), nil)
	h.wantOffset(first, -1, false)
	h.send(marker(1, 12, true))
	h.wantOffset(second, -1, false)
}

func TestPendNeverFollowsItsMarker(t *testing.T) {
	for _, applied := range []bool{false, true} {
		h := newHost(t, Limits{})
		request := h.send(inTransaction(1, first, 5))
		h.paused = !applied
		h.send(marker(1, 10, false))
		h.enlisted(10, nil)
		h.paused = false
		h.run()
		expect(t, "pend", answer[*Committed](h, request).Err, partitions.ErrTransactionState)
		h.wantOffset(first, -1, false)
	}

	// Another leader may have applied the marker in between.
	h := newHost(t, Limits{})
	h.send(inTransaction(1, first, 5))
	h.lead()
	request := h.send(inTransaction(1, second, 6))
	h.enlisted(10, nil)
	h.wantOffset(first, -1, false)
	h.wantOffset(second, -1, false)
	h.enlisted(11, nil)
	expect(t, "pend", answer[*Committed](h, request).Err, nil)
}

func TestTransactionalCommitsEnlistInOrder(t *testing.T) {
	h := newHost(t, Limits{})
	var requests []partitions.Request
	for i := range maxQueuedCommits + 1 {
		q := inTransaction(1, first, id.Offset(i))
		q.ProducerEpoch = 3
		requests = append(requests, h.send(q))
	}
	expect(t, "full queue", answer[*Committed](h, requests[maxQueuedCommits]).Err, partitions.ErrThrottled)
	want := []partitions.Enlist{
		{Request: 1, Transactional: partitions.Transactional{ID: "id-1", Add: true}, Producer: 1, Epoch: 3},
	}
	if diff := cmp.Diff(want, h.enlists); diff != "" {
		t.Fatal(diff)
	}
	h.enlisted(0, partitions.ErrFencedProducer)
	expect(t, "fenced", answer[*Committed](h, requests[0]).Err, partitions.ErrFencedProducer)
	h.enlisted(0, &partitions.NotLeaderError{Leader: 2})
	if err := answer[*Committed](h, requests[1]).Err; !errors.Is(err, partitions.ErrNotReady) ||
		errors.Is(err, partitions.ErrNotLeader) {
		t.Errorf("the transaction's coordinator has moved: %v", err)
	}
	h.c.GiveUp(requests[maxQueuedCommits-1])
	for len(h.enlists) > 0 {
		h.enlisted(10, nil)
	}
	h.send(marker(1, 10, true))
	h.wantOffset(first, maxQueuedCommits-2, false)
	if len(h.c.enlisting.queues) > 0 {
		t.Error("an empty queue is kept")
	}
}

func TestOnlyMarkersUseTheReserve(t *testing.T) {
	h := newHost(t, Limits{})
	for i, q := range []Request{committing("g"), marker(1, 1, true), marker(2, 1, true), committing("g")} {
		h.c.Ask(partitions.Request(i+1), q, h.now)
	}
	var got []bool
	for _, p := range h.c.Outbox().Proposals {
		got = append(got, p.Reserve)
	}
	if !slices.Equal(got, []bool{false, true, false}) {
		t.Errorf("reserve of the proposals: %v", got)
	}
}

func TestMembershipOfTransactionalCommits(t *testing.T) {
	for i, c := range []struct {
		group, member, instance string
		epoch                   int32
		anyPartition            bool
		want                    error
	}{
		{"new", "", "", -1, false, nil},
		{"new", "a", "", 1, false, ErrUnknownGroup},
		{"tool", "a", "i", -1, false, nil},
		{"tool", "a", "", 1, false, ErrUnknownMember},
		{"classic", "", "", -1, false, nil},
		{"classic", "a", "", 1, false, nil},
		{"classic", "a", "", 0, false, ErrStaleEpoch},
		{"classic", "a", "", -1, false, ErrStaleEpoch},
		{"classic", "c", "", -1, false, ErrUnknownMember},
		{"classic", "", "", 1, false, ErrUnknownMember},
		{"classic", "b", "i", 1, false, nil},
		{"classic", "a", "i", 1, false, ErrFencedInstance},
		{"classic", "a", "j", 1, false, ErrUnknownMember},
		{"heartbeat", "", "", -1, false, nil},
		{"heartbeat", "x", "", 2, false, nil},
		{"heartbeat", "x", "", 1, true, ErrHeartbeatDue},
		{"heartbeat", "x", "", 3, true, ErrHeartbeatDue},
		{"heartbeat", "y", "", 3, false, ErrHeartbeatDue}, // x owns the partition
		{"heartbeat", "y", "", 3, true, nil},
		{"heartbeat", "z", "", 3, true, ErrUnknownMember},
	} {
		f := everything()
		f.groups["classic"].Assigned = false // Kafka does not check the group's state
		f.groups["heartbeat"].put(Member{ID: "y", Epoch: 3})
		before := f.Snapshot()
		k := &pend{
			Commit:   commit{Group: c.group, Member: c.member, Epoch: c.epoch, Offsets: []Commit{{Partition: first}}},
			Instance: c.instance, AnyPartition: c.anyPartition, ID: "id", Number: 1,
		}
		err := k.apply(f, 1)
		expect(t, fmt.Sprint("case ", i), err, c.want)
		f.Check()
		if errors.Is(err, ErrRebalancing) || bytes.Equal(f.Snapshot(), before) != (c.want != nil) {
			t.Errorf("case %d: error %v, %d bytes pending", i, err, f.pending.bytes)
		}
	}
}

func TestMembershipIsNotCheckedAtTheMarker(t *testing.T) {
	f := everything()
	for _, k := range []command{
		&pend{Commit: commit{"classic", "b", 1, []Commit{{Partition: first, Offset: 8}}}, ID: "id", Number: 1},
		&change{Group: "classic", From: 1, Epoch: 2, Kind: Classic, Leader: "a", Gone: []string{"b"}},
		&end{Number: 1, Commit: true},
	} {
		expect(t, fmt.Sprintf("%T", k), k.apply(f, 1), nil)
	}
	if o, _ := f.Group("classic").Commit(first); o.Offset != 8 {
		t.Errorf("committed %+v", o)
	}
}

func TestPendingOffsetsKeepTheirGroup(t *testing.T) {
	h := newHost(t, Limits{Kept: time.Minute, IdleGroups: 1})
	h.logStart = 9
	h.c.Know(topics(18, 16, 17))
	expect(t, "pend", h.pend(inTransaction(1, first, 5), 10), nil)
	expect(t, "pend", h.pend(inTransaction(1, second, 6), 10), nil)
	expect(t, "pend", h.pend(inTransaction(1, other, 7), 10), nil)
	expect(t, "delete", ask[*Done](h, &Delete{Group: "g"}).Err, ErrGroupInUse)
	expect(t, "expire", (&expire{Group: "g", Emptied: h.machine.Group("g").Emptied}).apply(h.machine, 0), ErrGroupInUse)
	h.pass(3 * time.Minute)

	h.c.Know(topics(18, 16))
	h.send(&DeleteOffsets{Group: "g", Partitions: []id.Partition{second}})
	h.wantOffset(other, -1, false)
	h.send(marker(1, 10, true))
	h.pass(30 * time.Second) // the retention period starts at the marker
	h.wantOffset(first, 5, false)
	h.wantOffset(second, -1, false)
	h.wantOffset(other, -1, false)
	h.pass(2 * time.Minute)
	h.wantOffset(first, -1, false)
}

func TestReadersWaitForPendingOffsets(t *testing.T) {
	h := newHost(t, Limits{})
	expect(t, "pend", h.pend(inTransaction(1, first, 5), 10), nil)
	expect(t, "pend", h.pend(inTransaction(2, second, 6), 11), nil)
	one, all := h.send(&FetchOffsets{Group: "g", Partitions: []id.Partition{first}}), h.send(&FetchOffsets{Group: "g", All: true})
	if h.committed("g", other) != -1 || h.answers[one] != nil || h.answers[all] != nil {
		t.Fatalf("answers: %+v", h.answers)
	}
	expect(t, "pend", h.pend(inTransaction(3, first, 7), 12), nil) // came later: it delays neither
	h.send(marker(1, 10, true))
	if a := answer[*Fetched](h, one); len(a.Offsets) != 1 || a.Offsets[0].Offset != 5 || h.answers[all] != nil {
		t.Errorf("after the first marker: %+v, %+v", a, h.answers[all])
	}
	h.send(marker(2, 11, true))
	if a := answer[*Fetched](h, all); len(a.Offsets) != 2 {
		t.Errorf("after both markers: %+v", a)
	}

	late := h.send(&FetchOffsets{Group: "g", All: true})
	h.pass(MaxPendingWait)
	if err := answer[*Fetched](h, late).Err; !errors.Is(err, ErrUnstableOffsets) || !strings.Contains(err.Error(), "id-3") {
		t.Errorf("after the wait: %v", err)
	}
	if len(h.c.readers) > 0 {
		t.Error("an answered reader is kept")
	}
}

func TestLimitsOfPendingOffsets(t *testing.T) {
	h := newHost(t, Limits{Transactions: 2, PendingBytes: 200, GroupBytes: 300, Groups: 1})
	large := func(producer id.Producer, bytes int) *CommitInTransaction {
		q := inTransaction(producer, second, 1)
		q.Offsets[0].Metadata = strings.Repeat("m", bytes)
		return q
	}
	expect(t, "first", h.pend(inTransaction(1, first, 1), 1), nil)
	expect(t, "second", h.pend(inTransaction(2, first, 1), 2), nil)
	expect(t, "third", h.pend(inTransaction(3, first, 1), 3), partitions.ErrThrottled)
	expect(t, "bytes", h.pend(large(2, 150), 2), partitions.ErrThrottled)
	expect(t, "group bytes", h.pend(large(2, 300), 2), ErrGroupFull)
	expect(t, "within the limits", h.pend(large(2, 50), 2), nil)
	q := inTransaction(1, first, 1)
	q.Group = "another"
	expect(t, "groups", h.pend(q, 1), partitions.ErrThrottled)
}

// TestLaterWriteWins compares random commits and markers with a model: the committed offset is that
// of the last write that is not in an open or aborted transaction.
func TestLaterWriteWins(t *testing.T) {
	type write struct {
		partition id.Partition
		number    partitions.TransactionNumber // 0 outside transactions
	}
	for seed := range uint64(10) {
		h, random := newHost(t, Limits{}), rand.New(rand.NewPCG(seed, 28))
		var writes []write // the index is the offset
		open, committed := []partitions.TransactionNumber{1, 2, 3}, map[partitions.TransactionNumber]bool{0: true}
		for range 200 {
			producer, p := id.Producer(random.IntN(3)), []id.Partition{first, second}[random.IntN(2)]
			switch n := open[producer]; random.IntN(8) {
			case 0:
				h.send(committing("g", Commit{Partition: p, Offset: id.Offset(len(writes))}))
				writes = append(writes, write{p, 0})
			case 1, 2:
				committed[n] = random.IntN(3) > 0
				h.send(marker(producer, n, committed[n]))
				open[producer] += 3
			case 3:
				h.send(marker(producer, n-3, committed[n-3]))
			case 4:
				expect(t, "restore", h.machine.Restore(h.machine.Snapshot()), nil)
			default:
				expect(t, "pend", h.pend(inTransaction(producer, p, id.Offset(len(writes))), n), nil)
				writes = append(writes, write{p, n})
			}
			want, unstable := id.Offset(-1), false
			for i, w := range writes {
				if w.partition == p && committed[w.number] {
					want = id.Offset(i)
				}
				unstable = unstable || w.partition == p && slices.Contains(open, w.number)
			}
			h.wantOffset(p, want, unstable)
		}
	}
}

// everythingPending is everything with open transactions.
func everythingPending() *StateMachine {
	f := everything()
	offsets := []Commit{{Partition: second, Offset: 11, LeaderEpoch: 2, Metadata: "m"}, {Partition: first, Offset: 12}}
	for i, k := range []command{
		&pend{Commit: commit{"tool", "", -1, offsets}, ID: "b", Producer: 1<<52 + 1, Epoch: 3, Number: 20},
		&commit{Group: "tool", Epoch: -1, Offsets: offsets[:1]},
		&pend{Commit: commit{"tool", "", -1, offsets[:1]}, ID: "a", Producer: 1 << 52, Number: 21},
		&pend{Commit: commit{"classic", "a", 1, offsets[1:]}, ID: "a", Producer: 1 << 52, Number: 21},
	} {
		if err := k.apply(f, 1_700_000_000_000+id.Timestamp(i)); err != nil {
			panic(err)
		}
	}
	return f
}

func TestSnapshotsWithTransactionsKeepTheirBytes(t *testing.T) {
	b := everythingPending().Snapshot()
	pinned(t, "snapshot_pending.txt", fmt.Sprintf("%x\n", b))
	restored := NewStateMachine()
	expect(t, "restore", restored.Restore(b), nil)
	restored.Check()
	if !bytes.Equal(restored.Snapshot(), b) {
		t.Error("the restored fold differs")
	}
	if n, oldest := restored.OpenTransactions(); n != 2 || oldest.ID != "b" || oldest.Number != 20 || oldest.Epoch != 3 {
		t.Errorf("%d open transactions, the oldest is %+v", n, oldest)
	}
	for n := range b {
		expect(t, fmt.Sprint(n, " bytes"), restored.Restore(b[:n]), partitions.ErrMalformed)
	}
}

func TestTransactionalMessagesKeepTheirBytes(t *testing.T) {
	var text strings.Builder
	for _, q := range []Request{
		inTransaction(1<<52, first, 5), marker(1<<52, 9, true), &FetchOffsets{Group: "g", All: true},
		&FetchOffsets{Group: "g", All: true, Pending: ReportPending}, &FetchOffsets{Group: "g", Pending: IgnorePending},
	} {
		b := EncodeRequest(q)
		if got, err := DecodeRequest(b); err != nil || !cmp.Equal(q, got) {
			t.Errorf("%+v became %+v, %v", q, got, err)
		}
		fmt.Fprintf(&text, "%T %x\n", q, b)
	}
	for _, a := range []*Fetched{{Offsets: []Commit{{Partition: first}}}, {Unstable: []id.Partition{second}}} {
		fmt.Fprintf(&text, "%T %x\n", a, EncodeAnswer(a))
	}
	pinned(t, "transaction_messages.txt", text.String())
}
