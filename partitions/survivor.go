package partitions

import (
	"fmt"
	"slices"

	"troupe/partitions/id"
)

// Survivor chooses the replica to recover a partition from. available has the status of each
// replica whose broker is up. from is the broker that the operator has named, or 0 to choose the
// most up-to-date replica.
//
// It returns ErrNotReady if a retry may succeed, and ErrNotRecoverable if:
//   - a replica leads, or the available replicas are a majority of a configuration that one of them
//     has applied, so that they can elect a leader without loss. Raft acts on applied
//     configurations, so only those count. Damaged replicas count too, because they may be
//     repaired, unless they are known to have lost their log;
//   - a replica does not report its state;
//   - no replica, or not the named one, is a voter with an intact log;
//   - another replica is more up to date than the chosen one. By Raft's ordering, the log with the
//     highest (last term, last index) has every acknowledged entry that any of them has.
func Survivor(available []Status, from id.Node) (Status, error) {
	usable, err := withoutQuorum(available)
	if err != nil {
		return Status{}, err
	}
	var chosen *Status
	for i := range usable {
		if s := &usable[i]; s.canRecover() && (from == 0 && (chosen == nil || s.exceeds(chosen)) || s.Node == from) {
			chosen = s
		}
	}
	if chosen == nil {
		return Status{}, errNoSurvivor(available, from)
	}
	for i := range usable {
		if s := &usable[i]; s.exceeds(chosen) {
			next := "to discard the extra entries, stop the broker that has them"
			if s.canRecover() {
				next = "recover from the replica with more entries"
			}
			return Status{}, fmt.Errorf("replica %d on broker %v has entries up to %d (term %d), but replica %d on "+
				"broker %v has entries only up to %d (term %d); %s: %w",
				s.Replica, s.Node, s.Last, s.LastTerm, chosen.Replica, chosen.Node, chosen.Last, chosen.LastTerm, next, ErrNotRecoverable)
		}
	}
	return *chosen, nil
}

// withoutQuorum returns the replicas that have not lost their logs. It returns an error unless they
// all report their state and cannot elect a leader.
func withoutQuorum(available []Status) ([]Status, error) {
	var usable []Status
	for _, s := range available {
		if s.Forgotten {
			continue
		}
		if err := s.unreported(); err != nil {
			return nil, err
		}
		if s.Role == RoleLeader && s.Ready {
			return nil, fmt.Errorf("the partition has a leader, on broker %v, and needs no recovery: %w",
				s.Node, ErrNotRecoverable)
		}
		usable = append(usable, s)
	}
	if hasQuorum(usable) {
		return nil, fmt.Errorf("%d of the partition's replicas are available (%s); they are a majority and can "+
			"elect a leader: %w", len(usable), brokerList(usable), ErrNotRecoverable)
	}
	return usable, nil
}

// unreported returns an error if a status does not describe the replica's log.
func (s *Status) unreported() error {
	switch {
	case s.Role == RoleOpening && s.Problem != "":
		return fmt.Errorf("replica %d on broker %v is still opening (%s): %w", s.Replica, s.Node, s.Problem, ErrNotReady)
	case s.Role == RoleOpening:
		return fmt.Errorf("replica %d on broker %v is still opening: %w", s.Replica, s.Node, ErrNotReady)
	case s.Role == RoleStopped:
		return fmt.Errorf("broker %v is up but does not report the state of replica %d (%s); fix that "+
			"problem, or stop the broker so that the recovery can proceed without its replica: %w",
			s.Node, s.Replica, s.Problem, ErrNotRecoverable)
	}
	return nil
}

// canRecover reports whether the replica is a running voter, so that the partition can be recovered
// from its log.
func (s *Status) canRecover() bool {
	return (s.Role == RoleFollower || s.Role == RoleCandidate || s.Role == RoleLeader) && slices.Contains(s.Voters, Placed{s.Replica, s.Node})
}

// exceeds reports whether the replica's log is more up to date than another, by Raft's ordering.
func (s *Status) exceeds(other *Status) bool {
	return s.LastTerm > other.LastTerm || s.LastTerm == other.LastTerm && s.Last > other.Last
}

// hasQuorum reports whether the replicas are a majority of a configuration that one of them has
// applied. A joint configuration needs both majorities.
func hasQuorum(replicas []Status) bool {
	majority := func(voters []Placed) bool {
		n := 0
		for _, v := range voters {
			if slices.ContainsFunc(replicas, func(s Status) bool { return s.Replica == v.Replica }) {
				n++
			}
		}
		return 2*n > len(voters)
	}
	return slices.ContainsFunc(replicas, func(s Status) bool {
		if s.Joint {
			return majority(s.Incoming) && majority(s.Outgoing)
		}
		return majority(s.Voters)
	})
}

func errNoSurvivor(available []Status, from id.Node) error {
	if from == 0 {
		return fmt.Errorf("no voter with an intact log is available to recover from: %w", ErrNotRecoverable)
	}
	for _, s := range available {
		switch {
		case s.Node != from:
		case s.Forgotten || s.Role == RoleQuarantined:
			return fmt.Errorf("replica %d on broker %v is damaged (%s): %w", s.Replica, from, s.Problem, ErrNotRecoverable)
		default:
			return fmt.Errorf("replica %d on broker %v is not a voter yet and may be missing committed records: %w",
				s.Replica, from, ErrNotRecoverable)
		}
	}
	return fmt.Errorf("broker %v is down or has no replica of this partition; "+
		"brokers with an available replica: %s: %w", from, brokerList(available), ErrNotRecoverable)
}

// brokerList formats the replicas' brokers for a message.
func brokerList(all []Status) string {
	if len(all) == 0 {
		return "none"
	}
	text := ""
	for i, s := range all {
		if i > 0 {
			text += ", "
		}
		text += s.Node.String()
	}
	return text
}
