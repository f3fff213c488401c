package appcheck

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/partitions/id"
	"troupe/simulation/timeline"
)

// Kind names a check. Users write these names in tests and flags, so they never change.
type Kind string

// The checks.
const (
	// Lost is a record that its group committed and never processed.
	Lost Kind = "lost"
	// CommittedBeforeProcessed is a record that a crash after its commit would have lost.
	CommittedBeforeProcessed Kind = "committed-before-processed"
	// CommitBeyondFetched is a commit of records that no member has received.
	CommitBeyondFetched Kind = "commit-beyond-fetched"
	// ProcessedTwice is a record that one group processed more than once.
	ProcessedTwice Kind = "processed-twice"
	// ProcessedAfterRevocation is a record that a process worked on after it had released the
	// partition to another process.
	ProcessedAfterRevocation Kind = "processed-after-revocation"
	// AppendedTwice is a record that a producer's retry added to the log again.
	AppendedTwice Kind = "appended-twice"
	// CommitWentBack is a commit below the group's committed offset.
	CommitWentBack Kind = "commit-went-back"
	// TransactionLeftOpen is a transaction that its producer neither committed nor aborted.
	TransactionLeftOpen Kind = "transaction-left-open"
	// NeverCaughtUp is a record that a group had not consumed long after the last fault.
	NeverCaughtUp Kind = "never-caught-up"
	// AmbiguousGroup is a report of work that cannot be attributed to one group, and is not checked.
	AmbiguousGroup Kind = "ambiguous-group"
	// AcknowledgedLost is a record that a broker acknowledged, and that is not in the log.
	AcknowledgedLost Kind = "acknowledged-lost"
	// Skipped is a record that a group passed over after it had begun to read the partition.
	Skipped Kind = "skipped"
	// Reordered is a record that a later one with the same key has overtaken.
	Reordered Kind = "reordered"
	// ProducerNeverRecovered is a process whose writes no longer succeed after an error.
	ProducerNeverRecovered Kind = "producer-never-recovered"
	// ConsumerGaveUp is a record that was not consumed because a running service has stopped reading.
	ConsumerGaveUp Kind = "consumer-gave-up"
	// WriteFailed is a record that was rejected or sent with acks=0, and is not in the log.
	WriteFailed Kind = "write-failed"
	// NeverCommitted is a group that received records and committed no offset.
	NeverCommitted Kind = "never-committed"
	// Idle is a service that wrote and received no record.
	Idle Kind = "idle"
	// UnsupportedVersion is a request that a broker refused for its API or version.
	UnsupportedVersion Kind = "unsupported-version"
)

// Kinds lists the checks in the order of Findings, with causes before their effects.
var Kinds = []Kind{
	UnsupportedVersion,
	AcknowledgedLost, ProducerNeverRecovered, Lost, Skipped, CommittedBeforeProcessed, CommitBeyondFetched, Reordered,
	ProcessedTwice, ProcessedAfterRevocation, AppendedTwice, CommitWentBack, TransactionLeftOpen, ConsumerGaveUp,
	NeverCaughtUp, WriteFailed, NeverCommitted, Idle, AmbiguousGroup,
}

// ParseKind returns the check with a name. Its error lists the valid names.
func ParseKind(name string) (Kind, error) {
	if slices.Contains(Kinds, Kind(name)) {
		return Kind(name), nil
	}
	names := make([]string, len(Kinds))
	for i, k := range Kinds {
		names[i] = string(k)
	}
	return "", fmt.Errorf("unknown check %q: must be one of %s", name, strings.Join(names, ", "))
}

// Rules select the findings that fail a run. The zero value requires at-least-once processing.
type Rules struct {
	// ExactlyOnce also makes duplicates fail.
	ExactlyOnce bool
	// Findings of the kinds in Forbid always fail, and those in Allow never do. Allow has priority.
	Forbid, Allow []Kind
	// Slack is how late a report of work may reach the checker. It is 0 in virtual time.
	Slack time.Duration
}

// severity says under which rules an anomaly is a bug.
type severity uint8

const (
	tolerated  severity = iota // a correct application can cause it
	duplicates                 // it violates exactly-once processing
	broken                     // it violates at-least-once processing
)

func (r Rules) fails(k Kind, s severity) bool {
	if k == ConsumerGaveUp && slices.Contains(r.Allow, NeverCaughtUp) { // a special case of it
		s = tolerated
	}
	return !slices.Contains(r.Allow, k) && (s == broken || s == duplicates && r.ExactlyOnce || slices.Contains(r.Forbid, k))
}

// A Finding is the earliest anomaly of one kind.
type Finding struct {
	Kind Kind
	// Fails is false for a note: an anomaly that the rules permit.
	Fails   bool
	Message string
	// Count is the number of anomalies of this kind with the same Fails, including this one.
	Count int
	At    time.Duration
	// Group is empty if the anomaly concerns no group, and Partition if it concerns no record.
	Group     string
	Partition string // such as "orders/0"
	Offset    int64
}

// String returns the kind and the message.
func (f Finding) String() string { return string(f.Kind) + ": " + f.Detail() }

// Detail returns the message, and the number of similar anomalies if there are any.
func (f Finding) Detail() string {
	if f.Count > 1 {
		return fmt.Sprintf("%s (and %d more like it)", f.Message, f.Count-1)
	}
	return f.Message
}

// Event returns the finding as an event for the timeline, which links the record's other events.
func (f Finding) Event() timeline.Event {
	e := timeline.Event{
		Kind: timeline.KindViolation, Source: "check", What: string(f.Kind), Detail: f.Detail(), Group: f.Group,
	}
	if !f.Fails {
		e.Kind = timeline.KindInfo
	} else if f.Partition != "" {
		e.Partition, e.Offset, e.Count = f.Partition, f.Offset, 1
	}
	return e
}

// An anomaly is one occurrence of a Kind.
type anomaly struct {
	kind     Kind
	severity severity
	at       time.Duration
	group    string
	log      *partitionLog // nil if it concerns no record
	offset   id.Offset
	// message is called only for the earliest anomaly of a kind, because there can be thousands.
	message func() string
}

// report collects anomalies into findings.
type report struct {
	rules    Rules
	findings []Finding // at most one for each pair of Kind and Fails
}

func (r *report) add(a anomaly) {
	fails := r.rules.fails(a.kind, a.severity)
	i := slices.IndexFunc(r.findings, func(f Finding) bool { return f.Kind == a.kind && f.Fails == fails })
	if i < 0 {
		i, r.findings = len(r.findings), append(r.findings, Finding{Kind: a.kind, Fails: fails})
	}
	f := &r.findings[i]
	if f.Count++; f.Count > 1 && f.At <= a.at {
		return
	}
	f.Message, f.At, f.Group, f.Partition, f.Offset = a.message(), a.at, a.group, "", 0
	if a.log != nil {
		f.Partition, f.Offset = a.log.name(), int64(a.offset)
	}
}

// sorted returns the failures and then the notes, each in the order of Kinds.
func (r *report) sorted() []Finding {
	rank := func(f Finding) int {
		if f.Fails {
			return slices.Index(Kinds, f.Kind)
		}
		return len(Kinds) + slices.Index(Kinds, f.Kind)
	}
	slices.SortFunc(r.findings, func(a, b Finding) int { return rank(a) - rank(b) })
	return r.findings
}
