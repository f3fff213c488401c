package wal

import "troupe/partitions"

// A replica that is rebuilt, or whose broker was down, first receives entries that a majority already has.
// No producer waits for those writes, so they go through the pacer like other background work.

// noteCatchUp sets l.catchingUp for the writes that are about to be appended.
func (l *Log) noteCatchUp(writes []partitions.Write) {
	state, last, bytes := l.state, l.last, 0
	for i := 0; i < len(writes) && !l.caughtUp; i++ {
		w := &writes[i]
		if w.Changed {
			state = w.HardState
		}
		for k := range w.Entries {
			last, bytes = w.Entries[k].Index, bytes+len(w.Entries[k].Payload)
		}
	}
	// A sole voter commits its entries as it writes them. It has voted for itself.
	l.caughtUp = l.caughtUp || bytes > 0 && (last > state.Commit || state.Vote == l.owner)
	l.catchingUp = !l.caughtUp && l.journal != nil && bytes > l.journal.recordBytes
}

// isPaced reports whether the current append yields to the commits of other logs.
func (l *Log) isPaced() bool { return l.catchingUp && l.pacer.active() }

// flushPaced is flush for an append that is paced. It leaves no dirty pages for the fsync.
func (l *Log) flushPaced(b *buffers) error {
	var err error
	if s := l.segments[len(l.segments)-1]; s.size+int64(b.bytes) >= int64(l.segmentBytes) {
		err = l.pacer.request(int64(b.bytes), func() error { return l.writeStaged(b) }) // tidwall syncs the segment
	} else {
		err = l.writeStaged(b)
	}
	if r := l.dirtyRange(); err == nil {
		l.pacer.writeBack(l.sys, r)
		l.segments[len(l.segments)-1].clean += r.n
	}
	return err
}
