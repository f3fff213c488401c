package partitions

import (
	"errors"
	"fmt"

	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
	"troupe/partitions/tier"
)

// ErrObjectStore means that tiered records cannot be read now, because the object store is slow or
// down, or returns wrong bytes. It unwraps to ErrNotReady. It never implies damage to a replica.
var ErrObjectStore error = objectStoreError{}

type objectStoreError struct{}

func (objectStoreError) Error() string { return "partitions: tiered storage is unavailable" }
func (objectStoreError) Unwrap() error { return ErrNotReady }

// TierSettings are a topic's settings for tiered storage. They need feature level 15. Whatever they
// are, records that were uploaded stay readable until they are below the log start.
type TierSettings struct {
	// Used is set if the topic is or ever was tiered, so that the bucket may hold its objects.
	Used bool
	// Upload is set if records are uploaded once they leave Local retention.
	Upload bool
	Local  Retention
	// Discard is set if the tiered records are to be deleted (remote.log.delete.on.disable).
	Discard bool
	// Records are uploaded once SegmentBytes of them have left local retention (segment.bytes), or
	// the first of them has waited for SegmentMillis (segment.ms).
	SegmentBytes, SegmentMillis int64
}

// TierStatus describes the tiered records of a partition. It is zero if there never were any, and
// none are waiting.
type TierStatus struct {
	// End is the tier end: records below it are read from the bucket.
	End id.Offset
	// Bytes and Segments describe the uploaded segments.
	Bytes, Segments int64
	// Manifest names the manifest that lists them.
	Manifest tier.Name
	// Backlog estimates the bytes that have left local retention and are not uploaded yet. Only a
	// leader knows it.
	Backlog int64
	// Problem says why the leader cannot use the store. The replica's owner fills it in.
	Problem string
	// Orphans counts the objects that the manifest does not need, and that only the operator may delete.
	// The owner fills it in too.
	Orphans int64
}

// Tiering is a replica's part of tiered storage: see package tier. Every replica tracks the state
// and trims its log. A leader also plans uploads (tier_plan.go), which its owner carries out.
type Tiering struct {
	*replicaState
	host     tieringHost
	retainer *retainer
	aborted  *AbortedRanges // read only

	// durable is the state in the newest durable checkpoint, and saving that in the pending one. The
	// log is trimmed only up to durable.End.
	durable, saving tier.State
	checked         id.Term    // the last one in which Checked was called
	leader          tierLeader // zero unless the replica is a ready leader
}

// tieringHost is what Tiering needs its replica to do.
type tieringHost interface {
	serving() error
	Believe(now Moment) Moment
	entryTime(now Moment) id.Timestamp
	proposeEntry(t EntryType, at id.Timestamp, payload []byte) (id.Index, error)
	proposedEnd() id.Offset
	appendGap(p Produce, now Moment) error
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
func (t *Tiering) Status() TierStatus {
	s := tierStatus(t.applied.tier)
	if t.options.Settings.Tiering.Upload {
		s.Backlog = t.leader.backlog
	}
	return s
}

func tierStatus(s tier.State) TierStatus {
	return TierStatus{End: s.End, Bytes: s.Bytes, Segments: s.Segments, Manifest: s.Name}
}

// NextName is NextNameFor below feature level 16.
func (t *Tiering) NextName() (name tier.Name, ok bool) { return t.NextNameFor(0) }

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
var errTierTerm = fmt.Errorf("the leader has changed during the upload: %w", ErrNotReady)

// Propose appends a state whose objects are in the bucket, and returns the index of its entry. The
// state must follow the applied one, so the caller must wait for that index before it uses another
// name. After an error the state is definitely not proposed.
func (t *Tiering) Propose(s tier.State, now Moment) (id.Index, error) {
	if err := t.host.serving(); err != nil {
		return 0, err
	}
	if s.Name.Term != t.term {
		return 0, errTierTerm
	}
	if s.End < t.applied.tier.End || s.End > t.applied.stable() {
		panic(&InvariantError{"the tier end must advance, and only to stable records", s.End, t.applied.tier.End})
	}
	return t.proposeState(s, now)
}

func (t *Tiering) proposeState(s tier.State, now Moment) (id.Index, error) {
	index, err := t.host.proposeEntry(EntryTier, t.host.entryTime(now), s.AppendTo(nil))
	if err == nil {
		t.host.drain()
	}
	return index, err
}

// HasRecords reports whether any record is read from the bucket.
func (t *Tiering) HasRecords() bool { return t.applied.tier.End > t.applied.logStart }

// Discard proposes to move the log start past all tiered records. The caller must have confirmed
// TierSettings.Discard with an up-to-date catalog.
func (t *Tiering) Discard(now Moment) {
	if t.host.serving() == nil && t.options.Settings.Tiering.Discard && t.HasRecords() {
		t.retainer.raiseLogStart(t.applied.tier.End, now)
	}
}

// FollowStart proposes the log start of the manifest, which is higher than the log's only after an
// adoption.
func (t *Tiering) FollowStart(now Moment) {
	if t.host.serving() == nil && t.applied.tier.Start > t.applied.logStart {
		t.retainer.raiseLogStart(t.applied.tier.Start, now)
	}
}

// errCompactedRecords stops the uploads of a topic that used to be compacted.
var errCompactedRecords = errors.New("compacted records cannot be tiered")

// stepTier applies an EntryTier. A base checkpoint may already have a later state. A state is
// ignored while the partition has compacted records, so the two never describe the same offset.
func (a *applied) stepTier(e Entry) error {
	s, err := tier.ParseState(e.Payload)
	if err != nil {
		return fmt.Errorf("entry %d: %v: %w", e.Index, err, ErrDamaged)
	}
	if a.compaction.Through <= a.logStart {
		a.tier = a.tier.Newer(s)
		a.fillGap()
	}
	return nil
}

// TierState returns the newest state of tiered storage in the log's checkpoints.
func (f *Recovered) TierState() (s tier.State) {
	for _, c := range [...]*Checkpoint{f.Base, f.Newest} {
		if c != nil {
			s = s.Newer(c.Tier)
		}
	}
	return s
}

// The checkpoint section of tiered storage is an encoded tier.State.
func encodeTier(c *Checkpoint, dst []byte) []byte {
	if c.Tier.IsZero() {
		return dst
	}
	return c.Tier.AppendTo(dst)
}

func decodeTier(c *Checkpoint, d *fixed.Decoder) {
	var err error
	c.Tier, err = tier.ParseState(d.Take(len(d.Rest)))
	d.Short = d.Short || err != nil
}
