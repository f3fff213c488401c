package exchange

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// describeBatches lists a record as r, a hole as h and a marker as m, each with its last offset.
// A marker also has its leader epoch.
func describeBatches(t *testing.T, batches [][]byte) string {
	t.Helper()
	var words []string
	for _, b := range batches {
		switch h, err := batch.Verify(b); {
		case err != nil:
			t.Fatal(err)
		case h.Control():
			words = append(words, fmt.Sprintf("m%d@%d", h.NextOffset()-1, h.Term))
		case h.Records == 0:
			words = append(words, fmt.Sprint("h", h.NextOffset()-1))
		default:
			words = append(words, fmt.Sprint("r", h.NextOffset()-1))
		}
	}
	return strings.Join(words, " ")
}

func TestSparseFetchAdvancesWithARecordOrAMarker(t *testing.T) {
	record := func(offset id.Offset) []byte {
		b := batchOf(t, batch.None, []byte("v"), 1)
		batch.Stamp(b, offset, 1)
		return b
	}
	const far = 9_000_000_000_000_000
	for _, c := range []struct {
		name          string
		batches       [][]byte // returned for offset 0
		end           id.Offset
		gap           bool // from the last batch to the end; otherwise, further reads fail
		sparse, dense string
		next          id.Offset // of the sparse part
	}{
		{"empty", nil, 0, true, "", "", 0},
		{"records", [][]byte{record(0), record(1)}, 2, true, "r0 r1", "r0 r1", 2},
		{"holes before a record", [][]byte{batch.Hole(0, 2), batch.Hole(2, 4), record(4)}, 5, true, "r4", "h1 h3 r4", 5},
		{"hole at the end", [][]byte{record(0), batch.Hole(1, 5)}, 5, true, "r0 m4@7", "r0 h4", 5},
		{"only a hole", [][]byte{batch.Hole(0, 5)}, 5, true, "m4@7", "h4", 5},
		{"only a hole, then more", [][]byte{batch.Hole(0, 5)}, 9, false, "m4@-1", "h4", 5},
		{"record and hole, then more", [][]byte{record(0), batch.Hole(1, 5)}, 9, false, "r0", "r0 h4", 1},
		{"only a gap", nil, far, true, fmt.Sprintf("m%d@7", far-1), "", far},
		{"record, hole and gap", [][]byte{record(0), batch.Hole(1, 5)}, far, true, fmt.Sprintf("r0 m%d@7", far-1), "r0 h4", far},
	} {
		for _, isolation := range []partitions.Isolation{partitions.ReadCommitted, partitions.ReadUncommitted} {
			b := &scriptedBroker{resp: func(q partitions.Fetch) partitions.FetchAnswer {
				a := partitions.FetchAnswer{HighWatermark: c.end, Term: 7}
				switch {
				case q.Offset == 0 && c.batches != nil:
					a.Batches = c.batches
				case !c.gap:
					a.Err = partitions.ErrThrottled
				case q.Offset < c.end:
					a.Skip = c.end
				}
				return a
			}}
			got, total := b.fetch(FetchRequest{Sparse: true, Isolation: isolation})
			if s := describeBatches(t, got.Batches); s != c.sparse || got.Next != c.next || total != bytesOf(got.Batches) {
				t.Errorf("%s, isolation %d: got %q (%d bytes) up to offset %d, want %q up to %d",
					c.name, isolation, s, total, got.Next, c.sparse, c.next)
			}
			got, _ = b.fetch(FetchRequest{Isolation: isolation})
			if s := describeBatches(t, got.Batches); s != c.dense {
				t.Errorf("%s, isolation %d: a native fetch got %q, want %q", c.name, isolation, s, c.dense)
			}
		}
	}
}

func TestSparseFetchDoesNotWaitAfterAGap(t *testing.T) {
	b := &scriptedBroker{resp: func(q partitions.Fetch) partitions.FetchAnswer {
		if q.Until > 0 {
			t.Errorf("the fetch waits at offset %d", q.Offset)
		}
		return partitions.FetchAnswer{HighWatermark: 1 << 50, Skip: 1 << 50}
	}}
	if got, _ := b.fetch(FetchRequest{Sparse: true, MinBytes: 1 << 19, Until: time.Second}); got.Next != 1<<50 {
		t.Errorf("the fetch ends at offset %d", got.Next)
	}
}
