package timeline

import (
	"fmt"
	"strings"
	"time"
)

// Kind is the type of an event. It determines which fields are set and how the event is drawn.
type Kind string

// The kinds of events that change the state of a broker or process, which is the event's Source.
const (
	KindUp      Kind = "up"      // it starts; this ends KindDown and KindPause
	KindDown    Kind = "down"    // it crashes, is killed or loses power
	KindExit    Kind = "exit"    // a process finishes normally
	KindPause   Kind = "pause"   // it is suspended until KindResume
	KindResume  Kind = "resume"  // it continues
	KindIsolate Kind = "isolate" // it loses some or all of its network, until KindRejoin
	KindRejoin  Kind = "rejoin"  // its network works again
	KindFault   Kind = "fault"   // any other injected fault
)

// The kinds of events about a Partition. Source is the client, unless noted otherwise.
const (
	KindElection Kind = "election" // the broker Source becomes the leader
	KindAppend   Kind = "append"   // the leader Source commits Count records at Offset to the log
	KindProduce  Kind = "produce"  // Count records at Offset are acknowledged
	KindFetch    Kind = "fetch"    // Count records from Offset are returned
	KindProcess  Kind = "process"  // the application has processed Count records from Offset
	KindCommit   Kind = "commit"   // Group's committed offset becomes Offset, the next one to read
	KindAssign   Kind = "assign"   // Source becomes the owner in Group
	KindRevoke   Kind = "revoke"   // Source stops being the owner in Group
)

// The other kinds of events.
const (
	KindRebalance   Kind = "rebalance"   // Source joins, leaves or is removed from Group
	KindTransaction Kind = "transaction" // a transaction begins, commits or aborts
	KindStep        Kind = "step"        // a scenario line or a phase of the run starts
	KindLog         Kind = "log"         // a broker or process logs a line
	KindInfo        Kind = "info"        // anything else
	// KindViolation is a failed check. If it concerns one record, Partition and Offset identify the
	// record and Count is 1. Group is optional.
	KindViolation Kind = "violation"
	// KindError is an error response to Source, or a failure of one of its connections.
	KindError Kind = "error"
)

// Event is something that happened in a run. All its text may come from users.
type Event struct {
	// At is the time since the simulator started. Output subtracts the recorder's origin.
	At   time.Duration
	Kind Kind
	// Source is the broker, process or part of the simulator: "broker-a", "billing", "network". A
	// restarted process keeps its name.
	Source string
	// What is a label of a word or two, such as "power loss". It defaults to the kind.
	What      string
	Partition string // such as "orders/0"; see PartitionName
	Group     string
	Offset    int64
	Count     int64
	// Detail is optional. Output shows it after the partition, offsets and group, so it need not
	// repeat them.
	Detail string
}

// PartitionName returns the name of a partition in events, such as "orders/0".
func PartitionName(topic string, number int32) string { return fmt.Sprintf("%s/%d", topic, number) }

// label returns What, or the kind if that is empty.
func (e *Event) label() string {
	if e.What == "" {
		return string(e.Kind)
	}
	return e.What
}

func (e *Event) isFault() bool {
	return e.Kind == KindDown || e.Kind == KindPause || e.Kind == KindIsolate || e.Kind == KindFault
}

// hasOffset reports whether Offset is meaningful.
func (e *Event) hasOffset() bool { return e.Count > 0 || e.Kind == KindCommit }

// description returns the partition, offsets, group and detail as one phrase.
func (e *Event) description() string {
	if e.Kind == KindViolation && e.Detail != "" {
		return e.Detail // it names the record itself
	}
	var parts []string
	if e.Partition != "" {
		parts = append(parts, e.Partition)
	}
	switch {
	case e.Count > 1:
		parts = append(parts, fmt.Sprintf("offsets %d to %d", e.Offset, e.Offset+e.Count-1))
	case e.hasOffset():
		parts = append(parts, fmt.Sprintf("offset %d", e.Offset))
	}
	if e.Group != "" {
		parts = append(parts, "in group "+e.Group)
	}
	subject := strings.Join(parts, " ")
	if subject == "" || e.Detail == "" {
		return subject + e.Detail
	}
	return subject + ": " + e.Detail
}
