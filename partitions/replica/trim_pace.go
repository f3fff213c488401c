package replica

import (
	"troupe/partitions"
	"troupe/partitions/id"
)

// A new log start is durable with its entry, which a restart replays. Only the removal of files needs a
// checkpoint, so retention causes none until a file can go. Even then, a busy partition leaves the files to
// its regular checkpoints, because a trim takes six fsyncs however little it removes.

// trimQuietTicks is how long a partition must apply no entry to stop being busy.
const trimQuietTicks = 1000 / partitions.TickMillis

// trimPace tracks whether a partition has been busy since its last trim.
type trimPace struct {
	busy   bool
	index  id.Index // the applied index at the last tick
	quiet  int      // ticks since index has changed
	waited int      // ticks of waiting for a kept state
}

// tick reports whether the partition has just stopped being busy.
func (p *trimPace) tick(applied id.Index) bool {
	if !p.busy {
		return false
	}
	if p.quiet++; applied != p.index {
		p.index, p.quiet = applied, 0
	}
	p.busy = p.quiet < trimQuietTicks
	return !p.busy
}

// trimDelayed reports whether a trim may be waiting for the partition to stop being busy.
func (t *trimmer) trimDelayed() bool {
	return t.pace.busy && (t.applied.logStart > t.checkpoint.start || t.awaits != 0)
}

// tickTrim resumes the trims that were delayed.
func (t *trimmer) tickTrim() {
	if t.awaits != 0 {
		t.pace.waited++
	}
	if t.pace.tick(t.applied.index) || t.pace.waited > t.limits.TrimDelayTicks {
		t.pace = trimPace{}
		if t.awaits != 0 { // replay instead
			t.awaits, t.start, t.saved, t.compacted.below = 0, 0, 0, 0
			t.considerTrim()
		}
		t.checkpointForTrim()
	}
	if t.compacted.tick() {
		t.considerTrim()
	}
}

// checkpointForTrim requests a checkpoint if a trim is due and needs one.
func (t *trimmer) checkpointForTrim() {
	if t.trimDue() {
		t.host.wantCheckpointSoon()
		t.host.considerCheckpoint()
	}
}

// trimDue reports whether files can go and should not wait for a regular checkpoint.
func (t *trimmer) trimDue() bool {
	waits := t.pace.busy || t.pending || t.checkpoint.pending != 0
	return (!waits || t.host.diskFull() || t.startFreesCompacted()) && t.startFreesFile()
}

// startFreesCompacted reports whether the first compacted segment waits only for a checkpoint.
func (t *trimmer) startFreesCompacted() bool {
	all := t.compactor.manifest.Segments
	return len(all) > 0 && t.checkpoint.start < all[0].Next && all[0].Next <= t.applied.logStart
}

// startFreesFile reports whether a checkpoint with the applied log start may let a file go.
func (t *trimmer) startFreesFile() bool {
	start := t.applied.logStart
	if start <= t.checkpoint.start || t.failure != nil {
		return false
	}
	if compacted := t.compactor.manifest.Segments; len(compacted) > 0 && compacted[0].Next <= start {
		return true
	}
	if t.base == nil || start < t.awaits && !t.host.diskFull() {
		return false
	}
	return t.mayDropFirst(start)
}

// mayDropFirst reports whether the first segment may be closed and applied, and end at or before start.
func (t *trimmer) mayDropFirst(start id.Offset) bool {
	if store := t.summarizer.store; store != nil {
		return store.MayDropFirst(start, t.applied.index)
	}
	end, err := t.options.Log.FrontEnd(start, t.applied.index)
	return err != nil || end > t.base.Index // the trim reports the error
}
