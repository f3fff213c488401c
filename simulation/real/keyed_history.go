package real

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"troupe/gateway/client"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// writeHeader holds the number of the write that made a record. A tombstone has no value to put
// it in.
const writeHeader = "write"

// keyedWrite is one record that was sent to the compacted topic.
type keyedWrite struct {
	Number    int // its index in keyedHistory.writes
	Partition int32
	Key       int
	Tombstone bool
	Filling   int // length of the value after the number
	Outcome   oracle.Outcome
	Offset    id.Offset // from the acknowledgement or the first read; NoOffset before either
}

func (w *keyedWrite) record() *client.Record {
	r := &client.Record{
		Topic: compactedTopic, Key: strconv.AppendInt(nil, int64(w.Key), 10),
		Headers: []client.Header{{Key: writeHeader, Value: strconv.AppendInt(nil, int64(w.Number), 10)}},
	}
	if !w.Tombstone {
		r.Value = oracle.Value(w.Number).Encode(w.Filling)
	}
	return r.ToPartition(w.Partition)
}

// matches reports whether r has the key and the value of the write.
func (w *keyedWrite) matches(r *client.Record) bool {
	want := w.record()
	return bytes.Equal(r.Key, want.Key) && bytes.Equal(r.Value, want.Value) && (r.Value == nil) == w.Tombstone
}

// tableScan is one read of a partition from its start to the high watermark of the last fetch.
type tableScan struct {
	Partition     int32
	Began, Ended  time.Duration
	Next          id.Offset // the offset after the last record
	Records, Keys int
	// Table holds, by key, the number of the last write that was read, or noWrite.
	Table []int32
}

const noWrite = -1

func newTableScan(partition int32, began time.Duration) *tableScan {
	return &tableScan{Partition: partition, Began: began, Table: slices.Repeat([]int32{noWrite}, keysPerPartition)}
}

// timely reports whether the scan was fast enough to be guaranteed every tombstone that it needs.
func (s *tableScan) timely() bool { return s.Ended-s.Began < deleteRetention }

// keyedHistory records the writes to the compacted topic and the scans of it, and checks them.
// Single records are checked when they are read. Tables are checked at the end, when the outcome
// of every write is known.
type keyedHistory struct {
	violate func(invariant, evidence string)

	mu       sync.Mutex
	writes   []*keyedWrite
	byOffset map[keyedPosition]*keyedWrite // every write whose offset is known
	scans    []*tableScan
}

type keyedPosition struct {
	partition int32
	offset    id.Offset
}

func newKeyedHistory(violate func(invariant, evidence string)) *keyedHistory {
	return &keyedHistory{violate: violate, byOffset: map[keyedPosition]*keyedWrite{}}
}

// begin numbers a write and adds it to the history.
func (h *keyedHistory) begin(w keyedWrite) *keyedWrite {
	h.mu.Lock()
	defer h.mu.Unlock()
	w.Number, w.Outcome, w.Offset = len(h.writes), oracle.OutcomeUnknown, client.NoOffset
	h.writes = append(h.writes, &w)
	return &w
}

// complete records the result of a write.
func (h *keyedHistory) complete(w *keyedWrite, outcome oracle.Outcome, offset id.Offset) {
	h.mu.Lock()
	defer h.mu.Unlock()
	w.Outcome = outcome
	if offset == client.NoOffset {
		offset = w.Offset
	}
	if offset != client.NoOffset {
		h.place(w, offset)
	}
}

// place records that a write is at an offset, which must agree with all that is known of both.
func (h *keyedHistory) place(w *keyedWrite, offset id.Offset) {
	at := keyedPosition{w.Partition, offset}
	switch other := h.byOffset[at]; {
	case w.Outcome == oracle.OutcomeFailed:
		h.violate("compacted-failed-write", fmt.Sprintf("write %+v failed, but was read at offset %d", *w, offset))
	case w.Offset != client.NoOffset && w.Offset != offset:
		h.violate("compacted-misplaced", fmt.Sprintf("write %+v also appears at offset %d", *w, offset))
	case other != nil && other != w:
		h.violate("compacted-misplaced", fmt.Sprintf("writes %+v and %+v have the same offset", *w, *other))
	default:
		w.Offset, h.byOffset[at] = offset, w
	}
}

// read checks a fetch response and applies it to a scan.
func (h *keyedHistory) read(s *tableScan, f *client.Fetched) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(f.Gaps) > 0 {
		h.violate("compacted-gap", fmt.Sprintf("partition %d reports lost offsets %v", s.Partition, f.Gaps))
	}
	for i := range f.Records {
		r := &f.Records[i]
		w := h.writeOf(r)
		if w == nil || w.Partition != s.Partition || !w.matches(r) {
			h.violate("damage-served", fmt.Sprintf("offset %d of %s/%d holds a record that was never produced: key %q",
				r.Offset, compactedTopic, s.Partition, r.Key))
			return
		}
		if r.Offset < s.Next {
			h.violate("compacted-order", fmt.Sprintf("write %+v was read out of order, after offset %d", *w, s.Next-1))
		}
		h.place(w, r.Offset)
		if s.Table[w.Key] == noWrite {
			s.Keys++
		}
		s.Table[w.Key], s.Next = int32(w.Number), r.Offset+1
		s.Records++
	}
}

// writeOf returns the write that a record's header names, or nil.
func (h *keyedHistory) writeOf(r *client.Record) *keyedWrite {
	if len(r.Headers) != 1 || r.Headers[0].Key != writeHeader {
		return nil
	}
	n, err := strconv.Atoi(string(r.Headers[0].Value))
	if err != nil || n < 0 || n >= len(h.writes) {
		return nil
	}
	return h.writes[n]
}

// finish adds a complete scan.
func (h *keyedHistory) finish(s *tableScan) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.scans = append(h.scans, s)
}

// keyHistory is what is known of the writes of one key.
type keyHistory struct {
	placed []*keyedWrite // those with a known offset, in offset order
	// maybeDeleted is set if a tombstone may be in the log at an unknown offset. Once that is purged,
	// it has removed the key's value without a trace.
	maybeDeleted bool
}

// last returns the last write below an offset, or nil.
func (k *keyHistory) last(below id.Offset) *keyedWrite {
	n, _ := slices.BinarySearchFunc(k.placed, below, func(w *keyedWrite, o id.Offset) int { return int(w.Offset - o) })
	if n == 0 {
		return nil
	}
	return k.placed[n-1]
}

// byKey groups the writes by partition and key.
func (h *keyedHistory) byKey() *[compactedPartitions][keysPerPartition]keyHistory {
	all := new([compactedPartitions][keysPerPartition]keyHistory)
	for _, w := range h.writes {
		if k := &all[w.Partition][w.Key]; w.Offset != client.NoOffset {
			k.placed = append(k.placed, w)
		} else if w.Tombstone && w.Outcome != oracle.OutcomeFailed {
			k.maybeDeleted = true
		}
	}
	for p := range all {
		for key := range all[p] {
			slices.SortFunc(all[p][key].placed, func(a, b *keyedWrite) int { return int(a.Offset - b.Offset) })
		}
	}
	return all
}

// checkTables compares every scan's table with the writes below the scan's end, and adds the counts
// to the report. The load must have stopped.
func (h *keyedHistory) checkTables(report *Compaction) {
	h.mu.Lock()
	defer h.mu.Unlock()
	keys := h.byKey()
	purged := map[*keyedWrite]bool{}
	for _, s := range h.scans {
		report.Scans++
		if s.timely() {
			report.TimelyScans++
		}
		for key, number := range s.Table {
			k := &keys[s.Partition][key]
			want := k.last(s.Next)
			if want == nil || int32(want.Number) == number {
				continue // Each write that was read is placed, so the table has no key without one.
			}
			found := "nothing"
			if number != noWrite {
				found = fmt.Sprintf("%+v", *h.writes[number])
			}
			fail := func(invariant string) {
				h.violate(invariant, fmt.Sprintf("a scan up to offset %d (started at %v, ended at %v) found %s, "+
					"expected write %+v",
					s.Next, s.Began, s.Ended, found, *want))
			}
			switch absent := number == noWrite || h.writes[number].Tombstone; {
			case absent && want.Tombstone:
				purged[want] = true
			case k.maybeDeleted && (absent || !s.timely()):
			case !want.Tombstone:
				fail("compacted-lost-write")
			case s.timely():
				fail("compacted-deleted-key")
			}
		}
	}
	report.Purged = len(purged)
	for _, w := range h.writes {
		if w.Outcome == oracle.OutcomeAcknowledged {
			report.Acknowledged++
			if w.Tombstone {
				report.Tombstones++
			}
		}
	}
}

// checkEnd returns an error if a final scan ends before an acknowledged write.
func (h *keyedHistory) checkEnd(s *tableScan) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, w := range slices.Backward(h.writes) {
		if w.Partition == s.Partition && w.Offset >= s.Next {
			return fmt.Errorf("partition %d ends at offset %d, so this acknowledged write is missing: %+v", s.Partition, s.Next, *w)
		}
	}
	return nil
}
