package wal

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/fsys"
)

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
	staged := l.deferred.Stage()
	for i := range writes {
		if writes[i].Changed {
			r.HardState = writes[i].HardState
		}
		for k := range writes[i].Entries {
			b.places = append(b.places, l.encode(&staged, &writes[i].Entries[k]))
			r.Last++
		}
	}
	added := l.deferred.After(&staged)
	if !l.submit(&r, length, done, added.AppendTo) {
		return false
	}
	l.noteCatchUp(writes)
	l.state = r.HardState
	l.mu.Lock()
	defer l.mu.Unlock()
	l.commit = l.state.Commit
	l.deferred.Accept(&staged)
	l.publish(b.places)
	return true
}

// mayDefer reports whether length more bytes can be appended later without opening a file or
// starting a segment.
func (l *Log) mayDefer(length int) bool {
	return length > 0 && l.tail != nil && l.phase == PhaseBegun && !l.needsDirSync && l.journal.HasAmpleSpace() &&
		l.segments[len(l.segments)-1].size+int64(length) < int64(l.segmentBytes)
}

// reserveDeferred makes l.deferred large enough for n more bytes, and reports whether the limits allow that.
func (l *Log) reserveDeferred(n int) bool {
	old, had := l.deferred, 0
	if old != nil {
		n, had = n+old.Size(), old.Capacity()
	}
	if n <= had {
		return true
	}
	// A log that is still busy probably needs as much as last time.
	capacity := fsys.DeferredCapacity(max(n, l.lastDeferred))
	if n > fsys.MaxDeferredBytes || !l.journal.ChargeDeferred(capacity-had) {
		return false
	}
	if !l.listedBehind {
		l.listedBehind = true
		l.journal.ListDeferred(member{l})
	}
	l.replaceDeferred(fsys.NewDeferred(capacity, l.segments[len(l.segments)-1].size, old))
	return true
}

// replaceDeferred sets l.deferred, and returns the old buffer to its pool.
func (l *Log) replaceDeferred(d *fsys.Deferred) {
	l.mu.Lock()
	old := l.deferred
	l.deferred = d
	l.mu.Unlock()
	if old != nil {
		old.Release()
	}
}

// writeDeferred appends the deferred frames to the segment. It must precede every other change to
// the log's segments and every sync of them. After an error they stay readable until the log is closed.
func (l *Log) writeDeferred() error {
	d := l.deferred
	if d == nil {
		return nil
	}
	if err := d.Flush(l.tail); err != nil {
		return l.poisoned("write", err)
	}
	l.lastDeferred = d.Size()
	l.dropDeferred()
	return nil
}

// dropDeferred frees the deferred frames, whether or not they were written.
func (l *Log) dropDeferred() {
	if l.deferred != nil {
		l.journal.RefundDeferred(l.deferred.Capacity())
		l.replaceDeferred(nil)
	}
}

// WriteBehind is writeDeferred for the journal's background job.
func (l member) WriteBehind() error {
	l.writing.Lock()
	defer l.unlock()
	l.listedBehind = false
	if l.deferred == nil || l.writable() != nil {
		return nil
	}
	l.awake.enter(l.Log) // does not wait: the log has open files
	defer l.startWriteback()
	return l.writeDeferred()
}

// readDeferred fills the end of b, which starts at position at of a segment, from the deferred
// frames. It returns how many bytes at the start of b must be read from the file instead.
func (l *Log) readDeferred(segment id.Index, b []byte, at int64) (inFile int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.deferred == nil || segment != l.segments[len(l.segments)-1].first {
		return len(b)
	}
	return l.deferred.Fill(b, at)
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
