package journal

import (
	"fmt"
	"math"
	"slices"
	"time"

	"troupe/wal/internal/format"
)

// A released generation stays in its file until a later one overwrites it, which may never happen.
// So when records are deleted, the generations that may hold them are overwritten with zeros. A
// generation is erased only after the identity file has durably released it, so no replay reads it.

const (
	// eraseDelayShare is the share of the journal's age for which an erasure waits. A busy journal
	// overwrites the bytes meanwhile, at no cost.
	eraseDelayShare = 3
	// eraseSyncBytes bounds the zeros that the fdatasync of a commit may have to flush.
	eraseSyncBytes = 4 << 20
	// AllGenerations makes Erase cover the whole journal.
	AllGenerations = math.MaxUint64
)

// generationExtent is what remains of a generation in its file.
type generationExtent struct {
	generation uint64
	at, end    int64
	began      time.Duration // the flusher's time at the generation's first group
	// deleted is set if the extent may hold deleted records. It is then erased from eraseAt on.
	deleted bool
	eraseAt time.Duration
}

// eraser tracks which bytes of the journal's files hold groups. journal.mu guards it.
type eraser struct {
	// extents are disjoint, and ascend by position in each file, so their generations descend. They
	// are added, resized and removed only with journal.writing held, too.
	extents [2][]generationExtent
	busy    bool // an eraseNext job is scheduled or running
}

// written notes that a generation now reaches a position.
func (e *eraser) written(generation uint64, end int64, now time.Duration) {
	all := e.extents[generation%2]
	if len(all) == 0 || all[0].generation != generation {
		all = slices.Insert(all, 0, generationExtent{generation: generation, at: format.JournalBlock, began: now})
	}
	all[0].end = end
	for len(all) > 1 && all[1].end <= end {
		all = slices.Delete(all, 1, 2)
	}
	if len(all) > 1 {
		all[1].at = max(all[1].at, end)
	}
	e.extents[generation%2] = all
}

// awaitsRelease reports whether a generation has deleted records, and began by the given time.
func (e *eraser) awaitsRelease(generation uint64, began time.Duration) bool {
	all := e.extents[generation%2]
	return len(all) > 0 && all[0].generation == generation && all[0].deleted && all[0].began <= began
}

// due returns the next extent to erase, or nil. Generations from needed on are not released yet.
func (e *eraser) due(needed uint64, now time.Duration) *generationExtent {
	var next *generationExtent
	for _, all := range e.extents {
		for i := range all {
			x := &all[i]
			if x.deleted && x.eraseAt <= now && x.generation < needed && (next == nil || x.generation < next.generation) {
				next = x
			}
		}
	}
	return next
}

// erased notes that an extent is zero below a position.
func (e *eraser) erased(x *generationExtent, end int64) {
	all := &e.extents[x.generation%2]
	x.at = end
	*all = slices.DeleteFunc(*all, func(x generationExtent) bool { return x.at == x.end })
}

// Generation returns the current generation. j may be nil.
func (j *Journal) Generation() uint64 {
	if j == nil {
		return 0
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.current
}

// Erase schedules the erasure of all generations up to the given one. j may be nil.
func (j *Journal) Erase(through uint64) {
	if j == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, all := range j.eraser.extents {
		for i := range all {
			if x := &all[i]; x.generation <= through && !x.deleted {
				x.deleted, x.eraseAt = true, j.flusher.now+j.config.Age/eraseDelayShare
			}
		}
	}
}

// startErasing schedules eraseNext if it has work. A journal that accepts no commits is about to be
// removed instead. mu is held.
func (j *Journal) startErasing() {
	if e := &j.eraser; !e.busy && j.accepting && e.due(j.state.Generation, j.flusher.now) != nil {
		e.busy = true
		j.run(j.eraseNext)
	}
}

// eraseNext erases a part of an extent and schedules itself again, so commits wait for one write.
func (j *Journal) eraseNext() {
	j.writing.Lock()
	defer j.writing.Unlock()
	j.mu.Lock()
	defer j.mu.Unlock()
	e := &j.eraser
	if x := e.due(j.state.Generation, j.flusher.now); x != nil && j.accepting {
		j.mu.Unlock()
		end, err := j.writer.erase(x.generation%2, x.at, x.end)
		j.mu.Lock()
		if err == nil {
			e.erased(x, end)
		} else {
			j.accepting = false
			j.failed(fmt.Errorf("cannot erase deleted records from the commit journal: %w", err))
			j.startMaintenance()
		}
	}
	e.busy = false
	j.startErasing()
}

// erase overwrites the beginning of a range with zeros, and returns where it stopped. The zeros are
// durable once they reach the end.
func (w *writer) erase(file uint64, at, end int64) (int64, error) {
	next, first := min(end, at+maxJournalGrowth), at == format.JournalBlock
	if first {
		// Unnamed finds a generation by its first block, and would take a partly erased one
		// for damaged. So that block is erased durably before the others.
		next = at + format.JournalBlock
	}
	err := w.sys.WriteAt(w.files[file], aligned(zeroBytes[:])[:next-at], at)
	if err == nil && (first || next == end || next/eraseSyncBytes != at/eraseSyncBytes) {
		err = w.sys.SyncBytes(w.files[file])
	}
	return next, err
}
