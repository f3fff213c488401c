package exchange

import (
	"errors"
	"fmt"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// However many clients fetch and never read, the rest of the budget is left for requests.
func TestRecordsLeaveRoomForRequests(t *testing.T) {
	const limit, want = 256 << 20, 6 << 20
	for clients, maxUsed := range map[int]int{1: limit * 3 / 4, 1000: limit * 7 / 8} {
		b := NewBudget(limit)
		var holds []*Hold
		admitted, last := 0, want
		for i := range 1000 {
			h := b.Account(fmt.Sprint(i % clients)).Hold()
			holds = append(holds, h)
			if !h.Try(want) {
				t.Fatalf("%d clients: no room for request %d", clients, i)
			}
			allowed, kept := h.admitRecords(want, want)
			if allowed > last || i < 16 && allowed != want {
				t.Fatalf("%d clients: response %d may have %d bytes, the one before %d", clients, i, allowed, last)
			}
			last = allowed
			if kept > 0 {
				admitted++
			} else if h.Try(want) {
				t.Fatalf("%d clients: response %d was not admitted, but got room", clients, i)
			}
		}
		if b.Used() > maxUsed || admitted < 50 {
			t.Errorf("%d clients: %d responses hold %d bytes, want at most %d", clients, admitted, b.Used(), maxUsed)
		}
		for _, h := range holds {
			h.Release()
		}
		if b.used != 0 || b.records != 0 {
			t.Errorf("%d clients: %d bytes are still held, %d for records", clients, b.used, b.records)
		}
	}
}

func TestFetchHoldsLessAsMemoryGetsShort(t *testing.T) {
	const reserve = 6 << 20
	one := batchOf(t, batch.None, make([]byte, 700<<10), 1)
	for _, c := range []struct{ othersMiB, batches int }{{0, 8}, {160, 2}, {190, 1}, {192, 0}} {
		b, parking := &endlessBroker{state: &catalog.State{}}, newTestParking()
		budget := parking.shared.Bytes
		others := budget.Hold()
		others.admitRecords(0, 0)
		r := FetchRequest{MaxBytes: reserve, Hold: budget.Hold(), Reserved: reserve}
		if !others.Try(c.othersMiB<<20) || !r.Hold.Try(reserve) {
			t.Fatal("no room")
		}
		for n := range 8 {
			b.batches = append(b.batches, one)
			r.Parts = append(r.Parts, FetchPart{Partition: id.Partition{Topic: 1, Number: int32(n)}, MostBytes: 1 << 20})
		}
		total, rejection := -1, error(partitions.ErrNotReady)
		Start(b, parking, r, func(f *Fetch, err error) { total, rejection = f.Total(), err })
		if held := budget.Used() - c.othersMiB<<20; total != c.batches*len(one) || held != total {
			t.Errorf("beside %d MiB: read %d bytes and holds %d, want %d batches", c.othersMiB, total, held, c.batches)
		}
		if rejected := errors.Is(rejection, ErrBytesInAll); rejected != (c.batches == 0) || rejected && b.read > 0 {
			t.Errorf("beside %d MiB: read %d bytes, error %v", c.othersMiB, b.read, rejection)
		}
	}
}
