package partitions

import "troupe/partitions/id"

// A new log start is durable with its entry, which a restart replays. Only the removal of files needs a
// checkpoint, so retention causes none until a file can go. Even then, a busy partition leaves the files to
// its regular checkpoints, because a trim takes six fsyncs however little it removes.

// trimQuietTicks is how long a partition must apply no entry to stop being busy.
const trimQuietTicks = 1000 / TickMillis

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
func (r *Replica) trimDelayed() bool {
	return r.trimming.pace.busy && (r.applied.logStart > r.checkpoint.start || r.trimming.awaits != 0)
}

// tickTrim resumes the trims that were delayed.
func (r *Replica) tickTrim() {
	t := &r.trimming
	if t.awaits != 0 {
		t.pace.waited++
	}
	if t.pace.tick(r.applied.index) || t.pace.waited > r.limits.TrimDelayTicks {
		t.pace = trimPace{}
		if t.awaits != 0 { // replay instead
			t.awaits, t.start, t.saved, t.compacted.below = 0, 0, 0, 0
			r.considerTrim()
		}
		r.checkpointForTrim()
	}
	if t.compacted.tick() {
		r.considerTrim()
	}
}

// checkpointForTrim requests a checkpoint if a trim is due and needs one.
func (r *Replica) checkpointForTrim() {
	if r.trimDue() {
		r.wantCheckpointSoon()
		r.considerCheckpoint()
	}
}

// trimDue reports whether files can go and should not wait for a regular checkpoint.
func (r *Replica) trimDue() bool {
	t := &r.trimming
	waits := t.pace.busy || t.pending || r.checkpoint.pending != 0
	return (!waits || r.full != nil || r.startFreesCompacted()) && r.startFreesFile()
}

// startFreesCompacted reports whether the first compacted segment waits only for a checkpoint.
func (r *Replica) startFreesCompacted() bool {
	all := r.compactor.manifest.Segments
	return len(all) > 0 && r.checkpoint.start < all[0].Next && all[0].Next <= r.applied.logStart
}

// startFreesFile reports whether a checkpoint with the applied log start may let a file go.
func (r *Replica) startFreesFile() bool {
	t, start := &r.trimming, r.applied.logStart
	if start <= r.checkpoint.start || r.failure != nil {
		return false
	}
	if compacted := r.compactor.manifest.Segments; len(compacted) > 0 && compacted[0].Next <= start {
		return true
	}
	if t.base == nil || start < t.awaits && r.full == nil {
		return false
	}
	return r.mayDropFirst(start)
}

// mayDropFirst reports whether the first segment may be closed and applied, and end at or before start.
func (r *Replica) mayDropFirst(start id.Offset) bool {
	if store := r.summarizer.store; store != nil {
		return store.MayDropFirst(start, r.applied.index)
	}
	end, err := r.options.Log.FrontEnd(start, r.applied.index)
	return err != nil || end > r.trimming.base.Index // the trim reports the error
}
