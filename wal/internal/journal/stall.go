package journal

import "time"

// When the journal of a congested device is full, commits wait for the release that is in progress. If each
// synced its own log instead, they would use up the device's operations, and the release would take many
// times as long. On a device with capacity to spare, those fsyncs are faster than waiting.

// maxStall is how long commits wait for a release before they sync their own logs after all.
const maxStall = 3 * time.Second

// mayStall reports whether commits should wait while the journal is full. mu is held.
func (j *Journal) mayStall() bool {
	f := &j.flusher
	return f.busy && f.now-f.fullAt < maxStall && j.congested()
}

// congested implements Congested. mu is held.
func (j *Journal) congested() bool {
	return j.saturation.on.Load() || j.flusher.now < j.saturation.congestedUntil
}

// Congested reports whether writes have lately had to queue at the device.
func (j *Journal) Congested() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.congested()
}

// stall reports whether a group has to wait for space. resume then restarts writeGroups. writing and mu
// are held.
func (j *Journal) stall(g *group) bool {
	if !j.accepting || j.current == j.state.Generation || j.writer.fits(g) {
		return false
	}
	if !j.full {
		j.full, j.flusher.fullAt = true, j.flusher.now
	}
	if !j.mayStall() {
		return false
	}
	j.stalled.Store(true)
	if j.flusher.jobs > 0 {
		j.startFlushJobs()
	}
	return true
}

// IsStalled reports whether commits wait for a release.
func (j *Journal) IsStalled() bool { return j.stalled.Load() }

// resume ends a stall, if there is one. mu is held.
func (j *Journal) resume() {
	if j.stalled.Swap(false) {
		j.run(j.writeGroups)
	}
}
