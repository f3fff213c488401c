package wal

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/journal"
)

// logModel is the content of a log.
type logModel struct {
	base    id.Index // of the initial checkpoint or the snapshot
	entries []partitions.Entry
	state   partitions.HardState
}

func (m logModel) last() id.Index { return m.base + id.Index(len(m.entries)) }

// modelledLog is what a log has acknowledged, and what it holds once its pending commit succeeds.
type modelledLog struct {
	acknowledged, offered logModel
	pending, failed       bool
}

// recovered checks that an opened log is in a state between the two, and returns that state.
func (m modelledLog) recovered(t testing.TB, l *Log) logModel {
	t.Helper()
	found := l.Recovered()
	if found.Damage != nil {
		t.Fatalf("replica %d: %+v", l.owner, found.Damage)
	}
	got := logModel{base: found.First - 1, state: found.HardState}
	for got.last() < found.Last {
		entries, err := l.Entries(got.last()+1, found.Last+1, 1<<20)
		must(t, err)
		got.entries = append(got.entries, entries...)
	}
	same := func(a, b partitions.Entry) bool { return a.Index == b.Index && slices.Equal(a.Payload, b.Payload) }
	isPrefix := func(a, b logModel) bool {
		return a.base == b.base && len(a.entries) <= len(b.entries) && slices.EqualFunc(a.entries, b.entries[:len(a.entries)], same)
	}
	common := m.acknowledged
	for len(common.entries) > 0 && !isPrefix(common, m.offered) {
		common.entries = common.entries[:len(common.entries)-1]
	}
	if m.offered.base != common.base {
		common = m.acknowledged
	}
	old := m.acknowledged.state
	if !isPrefix(got, m.acknowledged) && !isPrefix(got, m.offered) || got.base == common.base && !isPrefix(common, got) ||
		got.state.Term < old.Term || got.state.Term == old.Term && got.state.Vote != old.Vote {
		t.Fatalf("replica %d has entries %d to %d and %+v; acknowledged %d to %d and %+v; offered %d to %d", l.owner,
			got.base+1, got.last(), got.state, m.acknowledged.base+1, m.acknowledged.last(), old, m.offered.base+1, m.offered.last())
	}
	return got
}

// journalWorkload applies random operations to the logs of a rig.
type journalWorkload struct {
	*journalRig
	random   *rand.Rand
	models   []modelledLog
	deferred int // commits that TryCommit took
}

func (w *journalWorkload) reopen(i int) {
	l, err := w.directory.Open(rigReplica(i))
	w.logs[i] = nil
	if err == nil {
		w.logs[i] = l.(*Log)
		got := w.models[i].recovered(w.t, w.logs[i])
		w.models[i] = modelledLog{acknowledged: got, offered: got}
	}
}

func (w *journalWorkload) step() {
	i := w.random.IntN(len(w.logs))
	l, m := w.logs[i], &w.models[i]
	switch n := w.random.IntN(100); {
	case n < 40 && len(w.jobs) > 0:
		w.runJob(w.random.IntN(len(w.jobs)))
	case n < 2:
		w.now += defaultJournalAge
		w.directory.TickJournal(w.now)
	case n < 6:
		w.directory.journal.Erase(journal.AllGenerations)
		w.now += defaultJournalAge / eraseDelayShare
		w.directory.TickJournal(w.now)
	case m.pending:
	case l == nil:
		w.reopen(i)
	case m.failed || n == 40:
		_ = l.Close()
		w.logs[i] = nil
	case n == 41:
		_ = l.Discard()
		w.logs[i] = nil
	case n < 44:
		m.failed = l.Rest() != nil
	default:
		write := w.nextWrite(m)
		m.pending = true
		writes, done := []partitions.Write{write}, func(err error) {
			m.pending, m.failed = false, err != nil
			if err == nil {
				m.acknowledged = m.offered
			}
		}
		if n%4 != 0 && l.TryCommit(writes, done) {
			w.deferred++
		} else {
			l.Commit(writes, done)
		}
	}
}

// nextWrite returns a vote, a truncation, a snapshot or an append, and notes it as offered.
func (w *journalWorkload) nextWrite(m *modelledLog) (write partitions.Write) {
	next, entries := m.acknowledged, 1+w.random.IntN(2)
	n := w.random.IntN(100)
	if n < 20 {
		next.state.Term, next.state.Vote = next.state.Term+1, id.Replica(1+w.random.IntN(100))
	}
	switch {
	case n < 8:
		entries = 0
	case n < 17:
		next.entries = next.entries[:max(len(next.entries)-1-w.random.IntN(3), 0)]
	case n < 20:
		write.Snapshot = newInitial()
		write.Snapshot.Index, write.Snapshot.Term = next.base+1+id.Index(w.random.IntN(len(next.entries)+3)), next.state.Term
		next.base, next.entries, next.state.Commit = write.Snapshot.Index, nil, write.Snapshot.Index
	}
	for range entries {
		size := []int{100, 300, 700, 2500}[w.random.IntN(4)]
		e := partitions.Entry{
			Index: next.last() + 1, Term: next.state.Term, Type: partitions.EntryBatch, AppendTime: id.Timestamp(next.last()),
			Payload: makeBatch(2*id.Offset(next.last()), 2, id.Timestamp(w.random.Int64()), size),
		}
		next.entries, write.Entries = append(slices.Clip(next.entries), e), append(write.Entries, e)
	}
	write.HardState, write.Changed, m.offered = next.state, true, next
	write.SegmentMillis = 12
	return write
}

// crashNow checks the logs after a crash at this moment, and sometimes after a second one in the replay.
func (w *journalWorkload) crashNow(r *journalRig, again bool) {
	after := layOutRig(w.t, w.options, r.cache.powerLoss(w.random, 50*w.random.IntN(3)))
	if again {
		after.cache.before = func(Step) error {
			if w.random.IntN(20) == 0 {
				w.crashNow(after, false)
			}
			return nil
		}
	}
	after.start()
	after.cache.before = nil
	must(w.t, after.directory.JournalDamage())
	for i, m := range w.models {
		l := after.open(i)
		m.recovered(w.t, l)
		must(w.t, l.Discard())
	}
	must(w.t, after.directory.Close())
}

func TestJournalSurvivesCrashesAndErrors(t *testing.T) {
	t.Parallel()
	for seed := range uint64(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			const logs = 3
			r := newJournalRig(t, logs, Options{
				SegmentBytes: 16 << 10, JournalRecordBytes: 2000, SyncAllFrom: 2 * int(seed%2),
				Saturated: func() bool { return seed >= 4 },
			})
			r.directory.TickJournal(0)
			w := &journalWorkload{journalRig: r, random: rand.New(rand.NewPCG(seed, 0)), models: make([]modelledLog, logs)}
			for i, s := range r.stories {
				m := logModel{base: bornAt, entries: s.entries, state: r.logs[i].state}
				w.models[i] = modelledLog{acknowledged: m, offered: m}
			}
			r.cache.before = func(s Step) error {
				switch n := w.random.IntN(100); {
				case n < 3:
					w.crashNow(r, n == 0)
				case n == 3 && seed%4 >= 2:
					return syscall.EIO
				}
				return nil
			}
			for range 300 {
				w.step()
			}
			if stats := r.directory.JournalStats(); stats.Commits == 0 || w.deferred == 0 {
				t.Errorf("the journal was not used: %+v, %d deferred commits", stats, w.deferred)
			}
		})
	}
}
