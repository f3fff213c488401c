package simulation

import (
	"math/rand/v2"
	"time"

	"troupe/actors"
	"troupe/partitions"
	"troupe/simulation/internal/engine"
)

// JournalOptions configure wal's commit journal. They are zero for the twin, which has none.
type JournalOptions struct {
	Bytes       int64         // the size of both files; so small that space is reused often, and sometimes runs out
	RecordBytes int           // larger commits sync their own log
	Age         time.Duration // after which logs are synced in the background
	Damage      int           // the percentage of power losses that damage the journal
}

func drawJournal(r *rand.Rand) JournalOptions {
	o := JournalOptions{
		Bytes: 1 << engine.Between(r, 16, 19), RecordBytes: 1 << engine.Between(r, 9, 14),
		Age: time.Duration(engine.Between(r, 200, 4000)) * time.Millisecond,
	}
	if engine.Chance(r, 40) {
		o.Damage = 50
	}
	return o
}

// committingLog is a recordedLog on real files.
type committingLog struct{ *recordedLog }

var _ actors.DeferringLog = committingLog{}

// ReserveReplay is that of wal.Log. It never waits, because one log is opened at a time.
func (l committingLog) ReserveReplay() (release func()) {
	return l.Log.(interface{ ReserveReplay() func() }).ReserveReplay()
}

// Commit implements actors.CommitLog.
func (l committingLog) Commit(original []partitions.Write, done func(error)) {
	writes := copyPayloads(original)
	l.appending(writes)
	pending := true // the writes are not recorded, and have not failed
	l.Log.(actors.CommitLog).Commit(original, func(err error) {
		if pending && err == nil {
			l.appended(writes)
		}
		pending = false
		if err == nil {
			l.madeDurable()
		}
		done(err)
	})
	if pending { // they are in the log, and wait for the journal
		pending = false
		l.appended(writes)
	}
}

// TryCommit implements actors.DeferringLog.
func (l committingLog) TryCommit(writes []partitions.Write, done func(error)) bool {
	taken := l.Log.(actors.DeferringLog).TryCommit(writes, func(err error) {
		if err == nil {
			l.madeDurable()
		}
		done(err)
	})
	if taken { // no job has run yet, so nothing has reached the disk
		copies := copyPayloads(writes)
		l.appending(copies)
		l.appended(copies)
	}
	return taken
}
