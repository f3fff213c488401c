package wal

import (
	"os"
	"path/filepath"
	"sync"

	"troupe/wal/internal/format"
)

// openBytes is the default of SharedLimits.OpenBytes.
const openBytes = 256 << 20

// openMemory limits the segments that the openings of a directory's logs hold at once. A segment is as large as its
// largest batch, so a limit on the number of openings would not do.
type openMemory struct {
	limit int64

	mu    sync.Mutex
	freed sync.Cond // of mu
	used  int64     // above limit only for a single opening
}

func (m *openMemory) init(limit int) { m.limit, m.freed.L = int64(limit), &m.mu }

// take waits until there is room for n bytes, or no other opening is left.
func (m *openMemory) take(n int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for m.used > 0 && m.used+n > m.limit {
		m.freed.Wait()
	}
	m.used += n
}

func (m *openMemory) giveBack(n int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.used -= n
	m.freed.Broadcast()
}

// reserveSurvey waits for the memory of the last two segments, which is what a survey reads unless there is damage.
func (o *opening) reserveSurvey() (release func()) {
	if o.memory == nil {
		return func() {}
	}
	var n int64
	for _, first := range o.firsts[max(len(o.firsts)-2, 0):] {
		if info, err := os.Stat(filepath.Join(o.directory, format.SegmentName(first))); err == nil { // else the survey fails
			n += info.Size()
		}
	}
	o.memory.take(n)
	return func() { o.memory.giveBack(n) }
}

// replayCopies is how often a replay holds a large entry: for the scan of its segment, as it was read, and as Raft's.
const replayCopies = 3

// ReserveReplay waits for the memory to apply the entries after the newest checkpoint. It is for a log that was just
// opened. The caller must call release before it opens another.
func (l *Log) ReserveReplay() (release func()) {
	if l.memory == nil {
		return func() {}
	}
	var n int64
	l.mu.Lock()
	for _, s := range l.segments[max(l.segmentOf(l.checkpointed+1), 0):] {
		n = max(n, replayCopies*s.size)
	}
	l.mu.Unlock()
	l.memory.take(n)
	return func() { l.memory.giveBack(n) }
}
