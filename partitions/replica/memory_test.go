package replica_test

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// memoryLog is an in-memory Log that loses unsynced writes in a crash, and can hold a corrupt
// entry.
type memoryLog struct {
	copies bool // see CopiesPayloads
	partitions.PlainLog
	replica    id.Replica
	entries    []partitions.Entry // from base.Index + 1; each counts as a segment
	base       *partitions.Checkpoint
	synced     int
	state      partitions.HardState
	durable    partitions.HardState
	checkpoint *partitions.Checkpoint
	bad        id.Index
	baseless   bool // base does not verify
}

func newFounderLog(replica id.Replica) *memoryLog {
	return founder(replica, []partitions.Placed{{Replica: replica, Node: 1}})
}

func founder(r id.Replica, founders []partitions.Placed) *memoryLog {
	c, h := replica.Birth(founders)
	return &memoryLog{replica: r, state: h, durable: h, base: &c, checkpoint: &c}
}

// empty is the log of a replica that waits for its first snapshot.
func empty(replica id.Replica) *memoryLog { return &memoryLog{replica: replica} }

func (l *memoryLog) crash() {
	l.entries = l.entries[:l.synced]
	l.state = l.durable
}

func (l *memoryLog) first() id.Index {
	if l.base == nil {
		return 1
	}
	return l.base.Index + 1
}

func (l *memoryLog) last() id.Index { return l.first() + id.Index(len(l.entries)) - 1 }

// lose replaces an entry with a gap, or appends a gap after the last one.
func (l *memoryLog) lose(at id.Index, g partitions.Gap) {
	if at > l.last() {
		l.entries = append(l.entries, partitions.Entry{})
		l.synced = len(l.entries)
	}
	e := &l.entries[at-l.first()]
	*e = partitions.Entry{Index: at, Term: 2, Type: partitions.EntryGap, Payload: g.AppendTo(nil)}
}

func (l *memoryLog) Recovered() partitions.Recovered {
	state := l.state
	if l.checkpoint != nil {
		state.Commit = min(l.last(), max(state.Commit, l.checkpoint.Index))
		state.Term = max(state.Term, l.checkpoint.Term)
	}
	var terms []partitions.TermStart
	for _, e := range l.entries {
		if n := len(terms); n == 0 || terms[n-1].Term != e.Term {
			terms = append(terms, partitions.TermStart{Index: e.Index, Term: e.Term})
		}
	}
	base := l.base
	if l.baseless {
		base = nil
	}
	return partitions.Recovered{
		HardState: state, Replica: l.replica, Base: base, Newest: l.checkpoint, First: l.first(), Last: l.last(), Terms: terms, Durable: l.last(),
	}
}

func (l *memoryLog) Append(writes []partitions.Write) error {
	for _, w := range writes {
		if w.Snapshot != nil { // durable at once, as a Log's is
			l.entries, l.synced, l.base, l.checkpoint = nil, 0, w.Snapshot, w.Snapshot
			l.state, l.durable = w.HardState, w.HardState
		}
		if len(w.Entries) > 0 {
			at := int(w.Entries[0].Index - l.first())
			l.entries = append(l.entries[:at], w.Entries...)
			l.synced = min(l.synced, at)
			for i := at; l.copies && i < len(l.entries); i++ {
				l.entries[i].Payload = slices.Clone(l.entries[i].Payload)
			}
		}
		if w.Changed {
			l.state = w.HardState
		}
	}
	return nil
}

func (l *memoryLog) CopiesPayloads() bool { return l.copies }

func (l *memoryLog) Sync() error {
	l.synced, l.durable = len(l.entries), l.state
	return nil
}

func (l *memoryLog) SaveCheckpoint(c *partitions.Checkpoint) error {
	l.checkpoint = c
	return nil
}

func (l *memoryLog) Entries(lo, hi id.Index, maxBytes int) ([]partitions.Entry, error) {
	if l.bad != 0 && lo <= l.bad && l.bad < hi {
		return nil, partitions.ErrDamaged
	}
	var out []partitions.Entry
	for _, e := range l.entries[lo-l.first() : hi-l.first()] {
		maxBytes -= len(e.Payload)
		if maxBytes < 0 && len(out) > 0 {
			break
		}
		out = append(out, e)
	}
	return out, nil
}

// forgetCommit drops everything that records the commit index.
func (l *memoryLog) forgetCommit() { l.checkpoint, l.state.Commit, l.durable.Commit = l.base, 0, 0 }

func (l *memoryLog) FrontEnd(start id.Offset, below id.Index) (end id.Index, err error) {
	for _, e := range l.entries[:max(0, len(l.entries)-1)] {
		if h, err := batch.ParseHeader(e.Payload); err == nil && h.NextOffset() > start || e.Index > below {
			break
		}
		if g, err := partitions.ParseGap(e.Payload); e.Type == partitions.EntryGap && err == nil && g.Next > start {
			break
		}
		end = e.Index
	}
	return end, nil
}

func (l *memoryLog) Rest() error { return nil }

func (l *memoryLog) DropFront(base *partitions.Checkpoint) error {
	n := int(base.Index - l.base.Index)
	l.entries, l.synced, l.base = l.entries[n:], l.synced-n, base
	return nil
}

func (l *memoryLog) ReadBatches(from, until id.Offset, maxBytes int) ([][]byte, error) {
	var out [][]byte
	size := 0
	for _, e := range l.entries {
		if e.Type != partitions.EntryBatch {
			continue
		}
		h, _ := batch.ParseHeader(e.Payload)
		if h.NextOffset() <= from || h.NextOffset() > until {
			continue
		}
		size += len(e.Payload)
		if size > maxBytes && len(out) > 0 {
			break
		}
		out = append(out, e.Payload)
	}
	return out, nil
}

// LeaseBatches implements partitions.Log. It returns no Lease.
func (l *memoryLog) LeaseBatches(from, until id.Offset, maxBytes int) ([][]byte, partitions.Lease, error) {
	batches, err := l.ReadBatches(from, until, maxBytes)
	return batches, nil, err
}

func (l *memoryLog) FindTime(t id.Timestamp, from, until id.Offset) (id.Offset, id.Timestamp, bool, error) {
	for _, e := range l.entries {
		if e.Type != partitions.EntryBatch {
			continue
		}
		if h, _ := batch.ParseHeader(e.Payload); h.MaxTimestamp >= t && h.NextOffset() > from && h.NextOffset() <= until {
			return max(h.BaseOffset, from), h.MaxTimestamp, true, nil
		}
	}
	return 0, 0, false, nil
}

// StartKeeping counts one byte for each entry that is no queue entry.
func (l *memoryLog) StartKeeping(bytes int64) (next id.Offset, err error) {
	kept := len(l.entries)
	for left := max(bytes, 1); kept > 0 && left > 0; {
		kept--
		if l.entries[kept].Type != partitions.EntryQueue {
			left--
		}
	}
	for _, e := range l.entries[:kept] {
		if h, err := batch.ParseHeader(e.Payload); e.Type == partitions.EntryBatch && err == nil {
			next = h.NextOffset()
		}
	}
	return next, nil
}

func (l *memoryLog) Holes() ([]partitions.Hole, error) {
	if l.bad == 0 {
		return nil, nil
	}
	return []partitions.Hole{{First: l.bad, Last: l.bad}}, nil
}

func (l *memoryLog) Fill(entries []partitions.Entry) error {
	for _, e := range entries {
		l.entries[e.Index-l.first()], l.bad = e, 0
	}
	return nil
}

func (l *memoryLog) Scrub(id.Index) (id.Index, int64, error) { return 0, 0, nil }

func (l *memoryLog) Size() partitions.LogSize {
	return partitions.LogSize{Bytes: int64(len(l.entries)), Segments: 1}
}
func (l *memoryLog) Close() error { return nil }

func (l *memoryLog) Discard() error { return nil }
