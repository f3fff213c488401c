package wal

import "troupe/partitions"

// A replica that is rebuilt, or whose broker was down, first receives entries that a majority already has.
// No producer waits for those writes, so they go through the pacer like other background work.

// noteCatchUp sets l.catchingUp for the writes that are about to be appended.
func (l *Log) noteCatchUp(writes []partitions.Write) {
	if l.catchingUp = false; l.caughtUp {
		return
	}
	state, committed := l.state, 0
	for i := range writes {
		if writes[i].Changed {
			state = writes[i].HardState
		}
	}
	for i := range writes {
		for k := range writes[i].Entries {
			// A sole voter commits its entries as it writes them. It has voted for itself.
			if e := &writes[i].Entries[k]; e.Index <= state.Commit && state.Vote != l.owner {
				committed += len(e.Payload)
			} else if len(e.Payload) > 0 {
				l.caughtUp = true
			}
		}
	}
	l.catchingUp = l.journal != nil && committed > l.journal.RecordBytes()
}

// isPaced reports whether the current append yields to the commits of other logs.
func (l *Log) isPaced() bool { return l.catchingUp && l.pacer.Active() }

// leaveJournalIfPaced makes the log independent of the journal. A paced append holds the log's lock for up to
// seconds, and a release that waited for it would let the journal overflow.
func (l *Log) leaveJournalIfPaced() error {
	if !l.isPaced() {
		return nil
	}
	if err := l.fenceJournal(); err != nil {
		return err
	}
	l.leaveJournal()
	return nil
}

// flushPaced is flush for an append that is paced. It leaves no dirty pages for the fsync.
func (l *Log) flushPaced(b *buffers) error {
	var err error
	if s := l.segments[len(l.segments)-1]; s.size+int64(b.bytes) >= int64(l.segmentBytes) {
		err = l.pacer.Request(int64(b.bytes), func() error { return l.writeStaged(b) }) // tidwall syncs the segment
	} else {
		err = l.writeStaged(b)
	}
	if err != nil {
		return err
	}
	r := l.dirtyRange()
	if err := l.pacer.WriteBack(l.sys.WriteBack, r); err != nil {
		return l.poisoned("writeback", err)
	}
	l.segments[len(l.segments)-1].clean += r.N
	return nil
}
