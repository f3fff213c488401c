package replica

import "troupe/partitions/id"

// lastCopy holds back a change that leaves a single voter, until that one has verified its log. The
// others are deleted after the change, and may have the only intact copy of an old entry.
//
// Only the replica that stays knows the result, so the leader transfers leadership to it, and it
// proposes the change. Until then the others can commit without it, repair it, or replace it. A
// learner cannot lead before the joint change, and verifies its log before it completes that.
type lastCopy struct {
	required bool // the owner verifies logs
	verified bool // since the current assignment arrived
}

// RequireVerification makes a change that leaves a single voter wait for Verified. Call it before Assign.
func (r *Replica) RequireVerification() { r.reconfiguration.lastCopy.required = true }

// VerificationDue returns the assignment's version, and reports whether the owner must now read all
// of the replica's records from disk, and call Verified if they are intact.
func (r *Replica) VerificationDue() (version id.Offset, due bool) {
	s := &r.reconfiguration
	return s.want.Version, !s.lastCopy.verified && s.lastVoter() == r.options.Replica
}

// Verified reports that a verification that began at a version of the assignment found no damage.
func (r *Replica) Verified(version id.Offset) {
	if s := &r.reconfiguration; version == s.want.Version {
		s.lastCopy.verified = true
	}
}

// lastVoter returns the one of several voters that the assignment keeps. It returns 0 for any other
// change, and if no verification is required.
func (s *reconfiguration) lastVoter() id.Replica {
	c := &s.applied.configuration
	if !s.lastCopy.required || len(s.want.Replicas) != 1 || len(c.Voters)+len(c.Outgoing) < 2 {
		return 0
	}
	if last := s.want.Replicas[0].Replica; c.Votes(last) {
		return last
	}
	return 0
}

// awaitsLastCopy reports whether the leader has to hold back the next configuration change. If
// another voter has to make it, it transfers leadership.
func (s *reconfiguration) awaitsLastCopy() bool {
	c := &s.applied.configuration
	last := s.lastVoter()
	switch {
	case last == 0:
		return false
	case len(c.Outgoing) > 0: // it may be the change for an earlier assignment
		return last == s.options.Replica && len(c.Voters) == 1 && c.Voters[0] == last && !s.lastCopy.verified
	case last == s.options.Replica:
		// Without a base checkpoint, it could never delete old data or be copied again.
		return !s.lastCopy.verified || s.trimming.base == nil
	}
	if s.transferDelay == 0 && s.host.startTransfer(s.choice.best([]id.Replica{last}, s.host.caughtUp())) {
		s.transferDelay = preferAfterTicks
	}
	return true
}
