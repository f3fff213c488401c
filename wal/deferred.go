package wal

import (
	"encoding/binary"
	"math/bits"
	"slices"
	"sync"

	tidwall "github.com/tidwall/wal"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

// The buffers of deferred frames have sizes that are powers of two, from 1 KiB to maxDeferredBytes.
const (
	minDeferredBits = 10
	maxDeferredBits = 18
	// maxDeferredBytes is how much one log may defer. Larger writes cost hardly less CPU per byte.
	maxDeferredBytes = 1 << maxDeferredBits
)

var deferredPools [maxDeferredBits + 1]sync.Pool

// deferredFrames are the frames at the end of a log's last segment that its file does not have yet.
// Each is in a record of the journal, so a replay writes it if the log does not.
type deferredFrames struct {
	batch  tidwall.Batch // never grows beyond its capacity, which is charged to journal.deferredBytes
	at     int64         // the position of the first frame in the segment, and the size of the file
	frames int           // the number of frames in batch that are part of the log
	bytes  int           // their size in batch
}

func (d *deferredFrames) capacity() int { return cap(batchFields(&d.batch).datas) }

// TryCommit is Commit without I/O: it only copies the writes to the commit journal, and defers the
// append to the segment. It never waits, so an actor may call it.
//
// It reports whether it took the writes. If not, it has changed nothing, and the caller must use
// Commit. If so, done is called exactly once, from one of the journal's jobs.
func (l *Log) TryCommit(writes []partitions.Write, done func(error)) bool {
	if !l.writing.TryLock() {
		return false
	}
	defer l.unlock()
	length, small := l.recordLength(writes)
	if !small || l.bypassesJournal(length) || !l.mayDefer(length) || !l.withinSpan(writes) ||
		!l.reserveDeferred(length) {
		return false
	}
	b := bufferPool.Get().(*buffers)
	b.reset()
	defer bufferPool.Put(b)
	r := l.record()
	// Readers see only the frames that deferredFrames counts, so the rest is scratch space.
	staged := l.deferred.batch
	for i := range writes {
		if writes[i].Changed {
			r.HardState = writes[i].HardState
		}
		for k := range writes[i].Entries {
			b.places = append(b.places, l.encode(&staged, &writes[i].Entries[k]))
			r.Last++
		}
	}
	added := l.deferred.after(&staged)
	if !l.submit(&r, length, done, added.appendTo) {
		return false
	}
	l.noteCatchUp(writes)
	l.state = r.HardState
	l.mu.Lock()
	defer l.mu.Unlock()
	l.commit = l.state.Commit
	fields := batchFields(&staged)
	l.deferred.batch, l.deferred.frames, l.deferred.bytes = staged, len(fields.entries), len(fields.datas)
	l.publish(b.places)
	return true
}

// mayDefer reports whether length more bytes can be appended later without opening a file or
// starting a segment.
func (l *Log) mayDefer(length int) bool {
	return length > 0 && l.tail != nil && l.phase == format.PhaseBegun && !l.needsDirSync && l.journal.hasAmpleSpace() &&
		l.segments[len(l.segments)-1].size+int64(length) < int64(l.segmentBytes)
}

// reserveDeferred makes l.deferred large enough for n more bytes, and reports whether the limits allow that.
func (l *Log) reserveDeferred(n int) bool {
	old, had := l.deferred, 0
	if old != nil {
		n, had = n+old.bytes, old.capacity()
	}
	if n <= had {
		return true
	}
	// A log that is still busy probably needs as much as last time.
	class := max(bits.Len(uint(max(n, l.lastDeferred)-1)), minDeferredBits)
	if n > maxDeferredBytes || !l.journal.chargeDeferred(l, 1<<class-had) {
		return false
	}
	d, _ := deferredPools[class].Get().(*deferredFrames)
	if d == nil {
		d = new(deferredFrames)
		batchFields(&d.batch).datas = make([]byte, 0, 1<<class)
	}
	d.batch.Clear()
	d.at, d.frames, d.bytes = l.segments[len(l.segments)-1].size, 0, 0
	if old != nil {
		from, to := batchFields(&old.batch), batchFields(&d.batch)
		to.entries, to.datas = append(to.entries, from.entries...), append(to.datas, from.datas...)
		d.at, d.frames, d.bytes = old.at, old.frames, old.bytes
	}
	l.replaceDeferred(d)
	return true
}

// replaceDeferred sets l.deferred, and returns the old buffer to its pool.
func (l *Log) replaceDeferred(d *deferredFrames) {
	l.mu.Lock()
	old := l.deferred
	l.deferred = d
	l.mu.Unlock()
	if old != nil {
		deferredPools[bits.Len(uint(old.capacity()-1))].Put(old)
	}
}

// writeDeferred appends the deferred frames to the segment. It must precede every other change to
// the log's segments and every sync of them. After an error they stay readable until the log is closed.
func (l *Log) writeDeferred() error {
	d := l.deferred
	if d == nil {
		return nil
	}
	if d.frames > 0 {
		if err := l.tail.WriteBatch(&d.batch); err != nil {
			return l.poisoned("write", err)
		}
	}
	l.lastDeferred = d.bytes
	l.dropDeferred()
	return nil
}

// dropDeferred frees the deferred frames, whether or not they were written.
func (l *Log) dropDeferred() {
	if l.deferred != nil {
		l.journal.deferredBytes.Add(-int64(l.deferred.capacity()))
		l.replaceDeferred(nil)
	}
}

// writeBehind is writeDeferred for the journal's background job.
func (l *Log) writeBehind() error {
	l.writing.Lock()
	defer l.unlock()
	l.listedBehind = false
	if l.deferred == nil || l.writable() != nil {
		return nil
	}
	l.awake.enter(l) // does not wait: the log has open files
	defer l.startWriteback()
	return l.writeDeferred()
}

// readDeferred fills the end of b, which starts at position at of a segment, from the deferred
// frames. It returns how many bytes at the start of b must be read from the file instead.
func (l *Log) readDeferred(segment id.Index, b []byte, at int64) (inFile int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.deferred
	if d == nil || segment != l.segments[len(l.segments)-1].first || at+int64(len(b)) <= d.at {
		return len(b)
	}
	next := int(d.at - at) // the position in b of the next part; negative while it precedes b
	put := func(part []byte) {
		if next < len(b) && next+len(part) > 0 {
			copy(b[max(next, 0):], part[max(-next, 0):])
		}
		next += len(part)
	}
	fields := batchFields(&d.batch)
	rest := fields.datas
	for _, e := range fields.entries {
		var prefix [binary.MaxVarintLen64]byte
		put(binary.AppendUvarint(prefix[:0], uint64(e.size)))
		put(rest[:e.size])
		rest = rest[e.size:]
	}
	return int(max(d.at-at, 0))
}

// readStart reads the first v.size bytes of a segment, or as many as its file has. It uses buffer if
// that is large enough.
func (l *Log) readStart(v view, buffer []byte) ([]byte, error) {
	buffer = slices.Grow(buffer[:0], int(v.size))[:v.size]
	inFile := l.readDeferred(v.first, buffer, 0)
	read, err := readStart(l.pacer, l.directory, v.first, int64(inFile), buffer)
	if len(read) < inFile || err != nil {
		return read, err
	}
	return buffer, nil
}

// after returns the frames that staged has in addition to d's.
func (d *deferredFrames) after(staged *tidwall.Batch) tidwallBatch {
	fields := batchFields(staged)
	return tidwallBatch{fields.entries[d.frames:], fields.datas[d.bytes:]}
}

// appendTo appends the frames as a segment stores them.
func (f tidwallBatch) appendTo(b []byte) []byte {
	rest := f.datas
	for _, e := range f.entries {
		b = append(binary.AppendUvarint(b, uint64(e.size)), rest[:e.size]...)
		rest = rest[e.size:]
	}
	return b
}
