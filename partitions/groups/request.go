package groups

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// Request is what a member, or a tool, asks the coordinator of a group: a pointer to one of the types below. Each has an Answer of its own,
// named beside it.
type Request interface {
	// At is the partition whose leader coordinates the group.
	At() id.Partition
	// Refuse returns the request's answer with an error.
	Refuse(err error) Answer
	kind() kind
	code(c *codec.Coder)
}

// Reads tells whether a request only asks what is applied. Whoever hosts a coordinator first confirms with a quorum that its replica still leads
// (partitions.OffsetLatest does): a leader that was deposed and does not know it yet would tell of commits that are no longer the newest.
func Reads(q Request) bool {
	switch q.(type) {
	case *FetchOffsets, *Describe, *List:
		return true
	}
	return false
}

type (
	// ClassicJoin enters a classic group, or tells what an old member wants now. It is answered with ClassicJoined when all members have come.
	ClassicJoin struct {
		Group, Member, Instance, Client, Host string // Member is "" at first
		Session, Rebalance                    int32  // milliseconds; Rebalance is 0 where the client knows only one of them
		Type                                  string
		Protocols                             []Protocol
		// Named has a new member without an Instance refused with ErrMemberNamed, and told its id: so that it is not forgotten there if the answer is lost.
		Named bool
	}
	// ClassicSync brings what the group's leader assigned, and waits for one's own part of it: ClassicSynced.
	ClassicSync struct {
		Group, Member, Instance string
		Epoch                   int32
		Type, Protocol          string // "" where the client does not say
		Assignments             []Assigned
	}
	// ClassicBeat tells that a member of a classic group lives: Done.
	ClassicBeat struct {
		Group, Member, Instance string
		Epoch                   int32
	}
	// Beat tells that a member of a heartbeat group lives, what it wants and what it holds. It joins with epoch 0. The answer, Beaten, waits until
	// there is news for the member, for Wait at most. With epoch EpochAway a member with an Instance goes, and may come back under another id.
	Beat struct {
		Group, Member, Instance, Client, Host string // Member is drawn by the client
		Epoch                                 int32
		Session, Rebalance                    int32 // milliseconds; Kafka's consumers have no Session: see report
		Topics                                []id.Topic
		Pattern, Assignor                     string
		Owned                                 []id.Partition // that the member reads at the moment
		Wait                                  int32          // milliseconds; 0: the answer comes at once
		Same                                  Same           // what the client leaves out, because nothing has changed about it
	}
	// ShareBeat is the heartbeat of a share group's member. It joins with epoch 0, and leaves with
	// EpochLeaves. The answer is Beaten: see NeedsAssignment. It needs feature level catalog.Queues.
	ShareBeat struct {
		Group, Member, Client, Host string // Member is drawn by the client
		Rack                        string // "" leaves it unchanged
		Epoch                       int32
		Topics                      []id.Topic // ascending
		SameTopics                  bool       // instead of Topics
	}
	// Leave takes members out of a consumer group of either kind: Left.
	Leave struct {
		Group   string
		Members []Leaving
	}
	// CommitOffsets remembers how far a group has come: Committed. With a negative Epoch it is not a member's, and the group must have no
	// members. Kafka's clients may commit negative offsets.
	CommitOffsets struct {
		Group, Member, Instance string
		Epoch                   int32
		Offsets                 []Commit // At is not looked at
	}
	// CommitInTransaction stores offsets that take effect if a transaction commits. The answer is
	// Committed. Without Member, Instance and Epoch (-1), it is accepted even if the group has members.
	// Of two commits for a partition the one written later wins, whenever its transaction ends. It needs
	// feature level catalog.Transactions.
	CommitInTransaction struct {
		CommitOffsets
		Transaction   partitions.Transactional
		Producer      id.Producer
		ProducerEpoch int16
	}
	// EndTransaction applies a marker to one partition of the topic. It is idempotent, and the answer
	// is Done. It needs feature level catalog.Transactions.
	EndTransaction struct {
		Number int32
		Marker partitions.Marker // only Producer, Number and Commit are used
	}
	// FetchOffsets asks how far a group has come: Fetched.
	FetchOffsets struct {
		Group      string
		Partitions []id.Partition
		All        bool // instead of Partitions
		Pending    PendingPolicy
	}
	// Describe asks for all that is known of a group: Described.
	Describe struct{ Group string }
	// List asks for the groups of one partition of the topic: Listed.
	List struct{ Number int32 }
	// Delete ends a group without members, its offsets included: Done.
	Delete struct{ Group string }
	// DeleteOffsets forgets how far a group has come in partitions that no member reads: Committed.
	DeleteOffsets struct {
		Group      string
		Partitions []id.Partition
	}
)

// PendingPolicy selects what FetchOffsets does about offsets in open transactions. A partition's new
// owner must not ignore them, or it would repeat the work of a transaction that then commits.
type PendingPolicy uint8

// All but AwaitPending need feature level catalog.Transactions.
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

// EpochAway is the epoch of a Beat by which a member goes and keeps its place for a session.
const EpochAway = -2

// EpochLeaves is the epoch of a ShareBeat by which a member leaves.
const EpochLeaves = -1

// Same is a set of fields of a Beat that hold what they held in the one before.
type Same uint8

// What can be left out.
const (
	SameTopics Same = 1 << iota
	SamePattern
	SameAssignor
	SameRebalance
	SameOwned
)

// Assigned is what the leader of a classic group gives a member.
type Assigned struct {
	Member     string
	Assignment []byte
}

// Leaving names a member by its id, or by its instance, or both.
type Leaving struct{ Member, Instance string }

// Answer is what a Request gets: a pointer to one of the types below.
type Answer interface {
	// Refused is nil, or why nothing was done: an error of this package or of package partitions.
	Refused() error
	kind() kind
	code(c *codec.Coder)
}

// Outcome is part of every Answer.
type Outcome struct{ Err error }

// Refused returns Err.
func (o *Outcome) Refused() error { return o.Err }

type (
	// Done answers what has no more to tell.
	Done struct{ Outcome }
	// ClassicJoined tells a member the epoch that has begun, and the leader who is in it.
	ClassicJoined struct {
		Outcome
		Member         string // also with ErrMemberNamed
		Epoch          int32
		Type, Protocol string
		Leader         string
		Members        []Joined // for the leader only
		// Keeps tells a leader that came back that everybody keeps what he has: nothing is to be assigned. A client that does not know this word
		// must not be told that it leads.
		Keeps bool
	}
	// ClassicSynced tells a member what it has.
	ClassicSynced struct {
		Outcome
		Type, Protocol string
		Assignment     []byte
	}
	// Beaten tells a member of a heartbeat group which partitions it is to read: it gives up all others, and says so with its next Beat.
	Beaten struct {
		Outcome
		Member     string
		Epoch      int32
		Every      int32          // milliseconds between two heartbeats
		Partitions []id.Partition // all of them, ordered
	}
	// Left tells of each member that was to leave whether it was there.
	Left struct {
		Outcome
		Errors []error // nil, or one for each of Leave.Members
	}
	// Committed tells what became of each partition.
	Committed struct {
		Outcome
		Errors []error // nil, or one for each partition asked for
	}
	// Fetched tells the commits that there are. Partitions without one are left out.
	Fetched struct {
		Outcome
		Offsets []Commit
		// Unstable has the partitions that ReportPending has left out of Offsets.
		Unstable []id.Partition
	}
	// Described holds the whole group, and its state.
	Described struct {
		Outcome
		Group Group
		State State
	}
	// Listed holds the groups that a partition coordinates, ordered by name.
	Listed struct {
		Outcome
		Groups []Summary
	}
)

// Joined is what the leader of a classic group is told of a member.
type Joined struct {
	Member, Instance string
	Metadata         []byte
}

// Summary is a group as lists show it.
type Summary struct {
	Name    string
	Kind    Kind
	Type    string
	State   State
	Members int32
}

// State says what a group is doing.
type State uint8

const (
	// Empty: it has no members, and may have offsets.
	Empty State = 0
	// Joining: of a classic group, members are to join anew.
	Joining State = 1
	// Assigning: of a classic group, its leader is to assign; of a heartbeat group, partitions move between members.
	Assigning State = 2
	// Stable: everybody has what he is to have.
	Stable State = 3
)

// String returns the word that people are shown.
func (s State) String() string {
	return [...]string{"empty", "joining", "assigning", "stable"}[min(s, Stable)]
}
