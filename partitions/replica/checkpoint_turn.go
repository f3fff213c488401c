package replica

import "troupe/partitions"

// Many partitions often need a checkpoint at the same moment, for example when retention has moved all
// their log starts. The fsyncs would delay producers, so a checkpoint that is not urgent waits for a turn.

// maxTurnTicks is how long a checkpoint waits at most.
const maxTurnTicks = 5000 / partitions.TickMillis

// checkpointTurn is the wait of one replica.
type checkpointTurn struct {
	waiting bool
	ticks   int // since waiting was set
}

// request starts to wait, and reports whether the turn has come. may is Options.MayCheckpoint.
func (t *checkpointTurn) request(may func() bool) bool {
	t.waiting = true
	if t.ticks < maxTurnTicks && may != nil && !may() {
		return false
	}
	*t = checkpointTurn{}
	return true
}

// tick reports whether a wait has ended.
func (t *checkpointTurn) tick(may func() bool) bool {
	if !t.waiting {
		return false
	}
	t.ticks++
	return t.request(may)
}

// wantCheckpointSoon requests a checkpoint that may wait for its turn.
func (r *Replica) wantCheckpointSoon() {
	c := &r.checkpoint
	c.wanted = c.wanted || c.turn.request(r.options.MayCheckpoint)
}

// LimitReplay requests a checkpoint if a restart would have to read a sixteenth of Limits.CheckpointBytes.
// Call it a few times a minute while the log is written. Otherwise thousands of partitions would leave
// a crashed broker many gigabytes to read. It skips state machines, whose checkpoints can be large.
// It also requests one if a file can go, which bounds how long a busy partition keeps deleted records.
func (r *Replica) LimitReplay() {
	if r.stateMachine == nil && r.checkpoint.bytes >= r.limits.CheckpointBytes/16 || r.trimmer.startFreesFile() {
		r.wantCheckpointSoon()
		r.considerCheckpoint()
	}
	r.trimmer.checkErasure()
}

// checkpointNow starts a checkpoint without waiting for its turn.
func (r *Replica) checkpointNow() {
	r.checkpoint.wanted = true
	r.considerCheckpoint()
}
