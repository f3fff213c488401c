package protocol

import "slices"

// Offline reports whether the partition has no leader that serves it through the responding broker.
// If CutOff is set, it may be available through others.
func (p *DescribedPartition) Offline() bool { return p.Leader == 0 || !p.Ready }

// UnderReplicated reports whether the partition has a leader, and a voter that is unreachable or
// catching up. A replica that a reassignment is still adding does not count.
func (p *DescribedPartition) UnderReplicated() bool {
	return !p.Offline() && slices.ContainsFunc(p.Members, func(m DescribedReplica) bool {
		return m.Role != "learner" && m.Role != "joining" && (m.State == "away" || m.State == "behind")
	})
}
