package groups

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// Request is a request from a member or a tool to a group's coordinator: a pointer to one of the
// types below. Each has its own Answer type, which its comment names.
type Request interface {
	// At returns the partition whose leader coordinates the group.
	At() id.Partition
	// Refuse returns the request's response type with the given error.
	Refuse(err error) Answer
	kind() kind
	code(c *codec.Coder)
}

// Reads reports whether a request may be answered from applied state alone. For such a request, the coordinator's
// owner first confirms with a quorum that its replica still leads, as partitions.OffsetLatest does.
// A deposed leader would otherwise return stale commits.
func Reads(q Request) bool {
	switch q := q.(type) {
	case *CopyOffsets:
		return q.DryRun
	case *FetchOffsets, *FetchSubscriptions, *Describe, *List:
		return true
	}
	return false
}

type (
	// ClassicJoin joins a classic group, or updates a member's protocols. The response,
	// ClassicJoined, is sent when all members have joined.
	ClassicJoin struct {
		Group, Member, Instance, Client, Host string // Member is "" at first
		Session, Rebalance                    int32  // milliseconds; Rebalance is 0 if the client has only a session timeout
		Type                                  string
		Protocols                             []Protocol
		// Named makes the first join of a member without an Instance fail with ErrMemberNamed and
		// return its id. That way a lost response does not leave an orphaned member in the group.
		Named bool
	}
	// ClassicSync carries the leader's assignment, or waits for the member's part of it. The
	// response is ClassicSynced.
	ClassicSync struct {
		Group, Member, Instance string
		Epoch                   int32
		Type, Protocol          string // "" if the client omits them
		Assignments             []Assigned
	}
	// ClassicBeat is the heartbeat of a classic group's member. The response is Done.
	ClassicBeat struct {
		Group, Member, Instance string
		Epoch                   int32
	}
	// Beat is the heartbeat of a heartbeat group's member, with its subscription and its
	// partitions. A member joins with epoch 0. The response, Beaten, is held for up to Wait until
	// the member's assignment changes. With EpochAway, a member with an Instance leaves
	// temporarily, and may come back under another id.
	Beat struct {
		Group, Member, Instance, Client, Host string // the client generates Member
		Epoch                                 int32
		Session, Rebalance                    int32 // milliseconds; Kafka's consumers have no Session: see report
		Topics                                []id.Topic
		Pattern, Assignor                     string
		Owned                                 []id.Partition // that the member is currently reading
		Wait                                  int32          // milliseconds; 0: respond at once
		Same                                  Same           // the fields that the client omits because they are unchanged
		Rack                                  string         // "" leaves it unchanged
	}
	// ShareBeat is the heartbeat of a share group's member. It joins with epoch 0, and leaves with
	// EpochLeaves. The response is Beaten: see NeedsAssignment.
	ShareBeat struct {
		Group, Member, Client, Host string // the client generates Member
		Rack                        string // "" leaves it unchanged
		Epoch                       int32
		Topics                      []id.Topic // ascending
		SameTopics                  bool       // instead of Topics
	}
	// Leave removes members from a consumer group of either kind. The response is Left.
	Leave struct {
		Group   string
		Members []Leaving
	}
	// CommitOffsets stores a group's offsets. The response is Committed. A negative Epoch means
	// that the client is not a member, and the group must then have no members. Kafka's clients may
	// commit negative offsets.
	CommitOffsets struct {
		Group, Member, Instance string
		Epoch                   int32
		Offsets                 []Commit // At is ignored
	}
	// CommitInTransaction stores offsets that take effect if a transaction commits. The response is
	// Committed. Without Member, Instance and Epoch (-1), it is accepted even if the group has
	// members. Of two commits for a partition the one written later wins, whenever its transaction
	// ends.
	CommitInTransaction struct {
		CommitOffsets
		Transaction   partitions.Transactional
		Producer      id.Producer
		ProducerEpoch int16
	}
	// EndTransaction applies a marker to one partition of the topic. It is idempotent, and the
	// response is Done.
	EndTransaction struct {
		Number int32
		Marker partitions.Marker // only Producer, Number and Commit are used
	}
	// FetchOffsets reads a group's committed offsets. The response is Fetched.
	FetchOffsets struct {
		Group      string
		Partitions []id.Partition
		All        bool // instead of Partitions
		Pending    PendingPolicy
	}
	// Describe reads a group's whole state. The response is Described.
	Describe struct{ Group string }
	// List lists the groups in one partition of the topic. The response is Listed.
	List struct{ Number int32 }
	// Delete deletes a group without members, including its offsets. The response is Done.
	Delete struct{ Group string }
	// DeleteOffsets deletes a group's offsets in partitions that no member reads. The response is
	// Committed.
	DeleteOffsets struct {
		Group      string
		Partitions []id.Partition
	}
)

// PendingPolicy selects what FetchOffsets does about offsets in open transactions. A partition's new
// owner must not ignore them, or it would repeat the work of a transaction that then commits.
type PendingPolicy uint8

const (
	// AwaitPending waits for the transactions to end. After MaxPendingWait it fails with
	// ErrUnstableOffsets.
	AwaitPending PendingPolicy = iota
	// ReportPending lists their partitions in Fetched.Unstable (Kafka's require_stable). With All, it
	// lists only partitions that also have a committed offset.
	ReportPending
	// IgnorePending returns the committed offsets.
	IgnorePending
)

// MaxPendingWait is how long AwaitPending waits.
const MaxPendingWait = 2 * time.Second

// EpochAway is the epoch of a Beat by which a member leaves temporarily. It keeps its partitions
// for one session timeout, except those that are revoked.
const EpochAway = -2

// EpochLeaves is the epoch of a ShareBeat or a StreamsBeat by which a member leaves.
const EpochLeaves = -1

// Same is a set of Beat fields that are unchanged since the previous Beat.
type Same uint8

// The fields that a Beat can omit.
const (
	SameTopics Same = 1 << iota
	SamePattern
	SameAssignor
	SameRebalance
	SameOwned
)

// Assigned is the assignment that the leader of a classic group gives a member.
type Assigned struct {
	Member     string
	Assignment []byte
}

// Leaving identifies a member by its id, its instance id, or both.
type Leaving struct{ Member, Instance string }

// Answer is the response to a Request: a pointer to one of the types below.
type Answer interface {
	// Refused returns nil, or the error from this package or package partitions with which the
	// request failed.
	Refused() error
	kind() kind
	code(c *codec.Coder)
}

// Outcome is part of every Answer.
type Outcome struct{ Err error }

// Refused returns Err.
func (o *Outcome) Refused() error { return o.Err }

type (
	// Done is a response without data.
	Done struct{ Outcome }
	// ClassicJoined gives a member the new epoch, and gives the leader the list of members.
	ClassicJoined struct {
		Outcome
		Member         string // also with ErrMemberNamed
		Epoch          int32
		Type, Protocol string
		Leader         string
		Members        []Joined // for the leader only
		// Keeps is set for a restarted leader if the current assignment stays, so that it must not
		// assign. A client that does not support this field must not learn that it is the leader.
		Keeps bool
	}
	// ClassicSynced gives a member its assignment.
	ClassicSynced struct {
		Outcome
		Type, Protocol string
		Assignment     []byte
	}
	// Beaten gives a member of a heartbeat group the partitions to read. The member releases all
	// others, and confirms that in its next Beat.
	Beaten struct {
		Outcome
		Member     string
		Epoch      int32
		Every      int32          // milliseconds between two heartbeats
		Partitions []id.Partition // all of them, ordered
	}
	// Left has the result for each member in a Leave.
	Left struct {
		Outcome
		Errors []error // nil, or one for each of Leave.Members
	}
	// Committed has the result for each partition.
	Committed struct {
		Outcome
		Errors []error // nil, or one for each partition in the request
	}
	// Fetched has the committed offsets. Partitions without one are omitted.
	Fetched struct {
		Outcome
		Offsets []Commit
		// Unstable has the partitions that ReportPending has left out of Offsets.
		Unstable []id.Partition
	}
	// Described holds the whole group, and its state.
	Described struct {
		Outcome
		Group       Group
		State       State
		Application ApplicationStatus // only of a streams group
	}
	// Listed holds the groups that a partition coordinates, ordered by name.
	Listed struct {
		Outcome
		Groups []Summary
	}
)

// Joined describes a member to the leader of a classic group.
type Joined struct {
	Member, Instance string
	Metadata         []byte
}

// Summary is a group's entry in a list.
type Summary struct {
	Name    string
	Kind    Kind
	Type    string
	State   State
	Members int32
}

// State is the phase that a group is in.
type State uint8

const (
	// Empty: it has no members, and may have offsets.
	Empty State = 0
	// Joining: the members of a classic group must rejoin, or a streams group delays its assignment.
	Joining State = 1
	// Assigning: a classic group is waiting for its leader's assignment, or partitions of a
	// heartbeat group are moving between members.
	Assigning State = 2
	// Stable: every member has its assignment.
	Stable State = 3
	// NotReady: topics of a streams group are missing, or have the wrong number of partitions.
	NotReady State = 4
)

// String returns the state's display name.
func (s State) String() string {
	return [...]string{"empty", "joining", "assigning", "stable", "not ready"}[min(s, NotReady)]
}
