package replica

import (
	"encoding/binary"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/confchange"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
)

// An EntryConfiguration's payload is raft's ConfChangeV2. Its context says which assignment it follows, little endian:
//
//	+---------+-------------------+------------+----------------------------------+
//	| version | assignment (i64)  | count u32  | count × { replica u64, node u64 } |
//	+---------+-------------------+------------+----------------------------------+
const contextVersion = 1

func (a Assignment) appendTo(dst []byte) []byte {
	le := binary.LittleEndian
	dst = append(dst, contextVersion)
	dst = le.AppendUint64(dst, uint64(a.Version))
	dst = le.AppendUint32(dst, uint32(len(a.Replicas)))
	for _, p := range a.Replicas {
		dst = le.AppendUint64(dst, uint64(p.Replica))
		dst = le.AppendUint64(dst, uint64(p.Node))
	}
	return dst
}

// parseAssignment decodes the context of a configuration change. It returns ErrMalformed, or
// ErrNewer for an unknown version.
func parseAssignment(b []byte) (a Assignment, err error) {
	d := fixed.Decoder{Rest: b}
	if v := d.U8(); !d.Short && v != contextVersion {
		return a, fmt.Errorf("the replica assignment has format version %d, but this broker supports only %d: %w",
			v, contextVersion, partitions.ErrNewer)
	}
	a.Version = id.Offset(d.U64())
	a.Replicas = make([]partitions.Placed, d.Count(16))
	for i := range a.Replicas {
		a.Replicas[i] = partitions.Placed{Replica: id.Replica(d.U64()), Node: id.Node(d.U64())}
	}
	if d.Short || len(d.Rest) > 0 {
		return a, fmt.Errorf("cannot decode the replica assignment in a membership change (%d bytes): %w", len(b), partitions.ErrMalformed)
	}
	return a, nil
}

// reconfigure applies a configuration change to the state. It computes what Raft computes, so that
// replaying a log without Raft gives the same state.
func (a *applied) reconfigure(e partitions.Entry) error {
	var change pb.ConfChangeV2
	if err := proto.Unmarshal(e.Payload, &change); err != nil {
		return fmt.Errorf("entry %d: cannot decode Raft configuration change: %w: %w", e.Index, partitions.ErrDamaged, err)
	}
	target, err := parseAssignment(change.Context)
	if err != nil {
		return fmt.Errorf("entry %d: %w", e.Index, err)
	}
	next, err := configurationAfter(a.configuration, &change)
	if err != nil {
		return fmt.Errorf("entry %d: %w", e.Index, err)
	}
	for _, v := range a.configuration.Voters {
		if len(a.configuration.Outgoing) == 0 && !next.Votes(v) {
			panic(&partitions.InvariantError{Invariant: "a voter must be removed only through Raft joint consensus", Got: next, Want: a.configuration})
		}
	}
	places := slices.Clone(a.nodes)
	for _, p := range target.Replicas {
		if !wanted(places, p.Replica) {
			places = append(places, p)
		}
	}
	places = slices.DeleteFunc(places, func(p partitions.Placed) bool { return !next.Holds(p.Replica) })
	a.configuration, a.nodes = next, placedSorted(places)
	a.assignment = max(a.assignment, target.Version)
	return nil
}

// configurationAfter returns the configuration that follows a change.
func configurationAfter(c partitions.Configuration, change *pb.ConfChangeV2) (partitions.Configuration, error) {
	changer := confchange.Changer{Tracker: tracker.MakeProgressTracker(1, 0)}
	config, progress, err := confchange.Restore(changer, confState(c))
	if err != nil {
		return c, fmt.Errorf("configuration %+v: %w: %w", c, partitions.ErrDamaged, err)
	}
	changer.Tracker.Config, changer.Tracker.Progress = config, progress
	if change.LeaveJoint() {
		config, _, err = changer.LeaveJoint()
	} else if auto, joint := change.EnterJoint(); joint {
		config, _, err = changer.EnterJoint(auto, change.Changes...)
	} else {
		config, _, err = changer.Simple(change.Changes...)
	}
	if err != nil {
		return c, fmt.Errorf("configuration %+v: %w: %w", c, partitions.ErrDamaged, err)
	}
	changer.Tracker.Config = config
	return configurationOf(changer.Tracker.ConfState()), nil
}

// configurationOf converts a Raft ConfState.
func configurationOf(s *pb.ConfState) partitions.Configuration {
	ids := func(list []uint64) []id.Replica {
		var out []id.Replica
		for _, v := range list {
			out = append(out, id.Replica(v))
		}
		return sorted(out)
	}
	return partitions.Configuration{
		Voters: ids(s.GetVoters()), Outgoing: ids(s.GetVotersOutgoing()), Learners: ids(s.GetLearners()),
		LearnersNext: ids(s.GetLearnersNext()), AutoLeave: s.GetAutoLeave(),
	}
}

// committed returns the highest commit index that the log proves, and the index of the last
// configuration change above the stored commit index, or 0.
//
// Raft proposes a change only after the previous one is applied, so a change in the log proves that
// all earlier changes are committed. The replica must use this, because Raft knows only applied
// configurations. After a restart, entries are applied up to the stored commit index, which may be
// stale because it is written without an fsync. A replica with the end of a joint change in its log
// and a stale commit index could be elected by the old voters alone, while the new voters elect
// another leader in the same term. Or it could wait for votes from replicas that were deleted.
//
// committed reads the entries above the stored commit index. Errors are the log's.
func committed(log partitions.Log, found partitions.Recovered) (proven, changed id.Index, err error) {
	proven = found.HardState.Commit
	for next := found.HardState.Commit + 1; next <= found.Last; {
		entries, err := log.Entries(next, found.Last+1, 1<<20)
		if err != nil {
			return 0, 0, err
		}
		for _, e := range entries {
			if e.Type == partitions.EntryConfiguration {
				proven, changed = max(proven, changed), e.Index
			}
		}
		next += id.Index(len(entries))
	}
	return proven, changed, nil
}

// applyConfiguration passes an applied change on to raft. before and was are the members and the
// configuration that it replaced.
func (r *Replica) applyConfiguration(e partitions.Entry, before []partitions.Placed, was partitions.Configuration) {
	var change pb.ConfChangeV2
	if err := proto.Unmarshal(e.Payload, &change); err != nil {
		panic(&partitions.InvariantError{Invariant: "decoding a previously validated configuration change must succeed", Got: err, Want: nil})
	}
	if got := configurationOf(r.node.ApplyConfChange(&change)); !got.Equal(r.applied.configuration) {
		panic(&partitions.InvariantError{Invariant: "Raft's configuration must match the applied configuration", Got: got, Want: r.applied.configuration})
	}
	if r.role == partitions.RoleFollower || r.role == partitions.RoleLearner {
		r.role = r.passiveRole()
	}
	r.reconfiguration.proposed, r.reconfiguration.sealed = 0, was.Equal(r.applied.configuration)
	r.counts.Reconfigurations++
	r.keepFormerMembers(before)
	r.reads.reconfirmLatest()
}
