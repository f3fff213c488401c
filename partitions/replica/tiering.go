package replica

import (
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// Tiering is a replica's part of tiered storage: see package tier. Every replica tracks the state
// and trims its log. A leader also plans uploads (tier_plan.go), which its owner carries out.
type Tiering struct {
	*replicaState
	host     tieringHost
	retainer *retainer
	aborted  *partitions.AbortedRanges // read only

	// durable is the state in the newest durable checkpoint, and saving that in the pending one. The
	// log is trimmed only up to durable.End.
	durable, saving tier.State
	checked         id.Term    // the last one in which Checked was called
	leader          tierLeader // zero unless the replica is a ready leader
}

// tieringHost is what Tiering needs its replica to do.
type tieringHost interface {
	serving() error
	Believe(now partitions.Moment) partitions.Moment
	entryTime(now partitions.Moment) id.Timestamp
	proposeEntry(t partitions.EntryType, at id.Timestamp, payload []byte) (id.Index, error)
	proposedEnd() id.Offset
	appendGap(p partitions.Produce, now partitions.Moment) error
	drain()
	termIsDurable() bool
	appliedInLog() id.Index
}

// Tiering returns the replica's part of tiered storage.
func (r *Replica) Tiering() *Tiering { return &r.tiering }

// Leading returns an error unless the replica is a ready leader.
func (t *Tiering) Leading() error { return t.host.serving() }

// State returns the applied state.
func (t *Tiering) State() tier.State { return t.applied.tier }

// Status describes the tiered records.
func (t *Tiering) Status() partitions.TierStatus {
	s := tierStatus(t.applied.tier)
	if t.options.Settings.Tiering.Upload {
		s.Backlog = t.leader.backlog
	}
	return s
}

func tierStatus(s tier.State) partitions.TierStatus {
	return partitions.TierStatus{End: s.End, Bytes: s.Bytes, Segments: s.Segments, Manifest: s.Name}
}

// NextNameFor returns a name for an upload that no replica has used or will use. owner is that of the
// bucket. ok is false if the replica does not lead, or must first make its term durable.
func (t *Tiering) NextNameFor(owner uint64) (name tier.Name, ok bool) {
	if t.host.serving() != nil || !t.host.termIsDurable() {
		return tier.Name{}, false
	}
	t.leader.attempts++
	return tier.NewName(owner, t.term, t.leader.attempts), true
}

// Unused returns the name that NextNameFor would return.
func (t *Tiering) Unused(owner uint64) tier.Name {
	return tier.NewName(owner, t.term, t.leader.attempts+1)
}

// errTierTerm rejects the result of an upload that began in an earlier term.
var errTierTerm = fmt.Errorf("the leader has changed during the upload: %w", partitions.ErrNotReady)

// Propose appends a state whose objects are in the bucket, and returns the index of its entry. The
// state must follow the applied one, so the caller must wait for that index before it uses another
// name. After an error the state is definitely not proposed.
func (t *Tiering) Propose(s tier.State, now partitions.Moment) (id.Index, error) {
	if err := t.host.serving(); err != nil {
		return 0, err
	}
	if s.Name.Term != t.term {
		return 0, errTierTerm
	}
	if s.End < t.applied.tier.End || s.End > t.applied.stable() {
		panic(&partitions.InvariantError{Invariant: "the tier end must advance, and only to stable records", Got: s.End, Want: t.applied.tier.End})
	}
	return t.proposeState(s, now)
}

func (t *Tiering) proposeState(s tier.State, now partitions.Moment) (id.Index, error) {
	index, err := t.host.proposeEntry(partitions.EntryTier, t.host.entryTime(now), s.AppendTo(nil))
	if err == nil {
		t.host.drain()
	}
	return index, err
}

// HasRecords reports whether any record is read from the bucket.
func (t *Tiering) HasRecords() bool { return t.applied.tier.End > t.applied.logStart }

// Discard proposes to move the log start past all tiered records. The caller must have confirmed
// TierSettings.Discard with an up-to-date catalog.
func (t *Tiering) Discard(now partitions.Moment) {
	if t.host.serving() == nil && t.options.Settings.Tiering.Discard && t.HasRecords() {
		t.retainer.raiseLogStart(t.applied.tier.End, now)
	}
}

// FollowStart proposes the log start of the manifest, which is higher than the log's only after an
// adoption.
func (t *Tiering) FollowStart(now partitions.Moment) {
	if t.host.serving() == nil && t.applied.tier.Start > t.applied.logStart {
		t.retainer.raiseLogStart(t.applied.tier.Start, now)
	}
}

// errCompactedRecords stops the uploads of a topic that used to be compacted.
var errCompactedRecords = errors.New("compacted records cannot be tiered")

// stepTier applies an EntryTier. A base checkpoint may already have a later state. A state is
// ignored while the partition has compacted records, so the two never describe the same offset.
func (a *applied) stepTier(e partitions.Entry) error {
	s, err := tier.ParseState(e.Payload)
	if err != nil {
		return fmt.Errorf("entry %d: %v: %w", e.Index, err, partitions.ErrDamaged)
	}
	if a.compaction.Through <= a.logStart {
		a.tier = a.tier.Newer(s)
		a.fillGap()
	}
	return nil
}
