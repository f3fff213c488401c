package engine

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"reflect"
	"strings"
	"time"

	"troupe/partitions"
	"troupe/simulation/oracle"
	"troupe/simulation/timeline"
)

// Trace keeps a running hash over every event of a run, and optionally records the notable
// ones.
type Trace struct {
	hash     uint64
	steps    uint64
	recorder *timeline.Recorder  // nil if nothing is recorded
	rewrite  func(string) string // replaces IDs with names
	origin   time.Duration       // the time 0 of events and violations
	now      func() time.Duration
	kinds    map[reflect.Type]uint64 // of messages, numbered as they first appear
	ticks    bool                    // the current message is a replica's tick
	raised   *oracle.Violation       // the violation for a panic or a logged error, if there was one
}

// The hash is 64-bit FNV-1a: not cryptographic, and cheap enough for every event.
const (
	fnvOffset = 14695981039346656037
	fnvPrime  = 1099511628211
)

// Castagnoli is the CRC table with which byte strings are hashed.
var Castagnoli = crc32.MakeTable(crc32.Castagnoli)

// NewTrace returns an empty trace that prints to out, if that is not nil.
func NewTrace(out io.Writer) *Trace {
	t := &Trace{hash: fnvOffset, kinds: map[reflect.Type]uint64{}, now: func() time.Duration { return 0 }}
	t.rewrite = func(text string) string { return text }
	if out != nil {
		t.recorder = timeline.NewRecorder(timeline.Options{Text: out})
	}
	return t
}

// Attach gives the trace its run's clock, a function that replaces IDs with names, and a recorder.
// If recorder is nil, the trace keeps the one that it has.
func (t *Trace) Attach(now func() time.Duration, rewrite func(string) string, recorder *timeline.Recorder) {
	t.now, t.rewrite, t.recorder = now, rewrite, cmp.Or(recorder, t.recorder)
}

// Flush writes the delayed events. The recorder keeps any error for its owner.
func (t *Trace) Flush() { _ = t.recorder.Flush() }

// Steps returns the number of steps so far.
func (t *Trace) Steps() uint64 { return t.steps }

// Origin returns the time 0 of events and violations.
func (t *Trace) Origin() time.Duration { return t.origin }

// Raise records a violation that an actor's panic or log has shown.
func (t *Trace) Raise(v *oracle.Violation) { t.raised = v }

// Raised returns the last such violation, or nil.
func (t *Trace) Raised() *oracle.Violation { return t.raised }

// Hash is the hash of everything so far.
func (t *Trace) Hash() uint64 { return t.hash }

// Mix adds a number to the hash.
func (t *Trace) Mix(v uint64) {
	for range 8 {
		t.hash = (t.hash ^ v&0xff) * fnvPrime
		v >>= 8
	}
}

// MixString adds a string to the hash.
func (t *Trace) MixString(s string) {
	for i := range len(s) {
		t.hash = (t.hash ^ uint64(s[i])) * fnvPrime
	}
	t.Mix(uint64(len(s)))
}

// MixBytes adds the checksum and length of b, which is faster than hashing each byte.
func (t *Trace) MixBytes(b []byte) {
	t.Mix(uint64(crc32.Checksum(b, Castagnoli))<<32 | uint64(len(b)))
}

// mixKind adds the number of a message's type, not its name: renaming a type leaves the hash of every run as it was.
func (t *Trace) mixKind(message any) {
	kind := reflect.TypeOf(message)
	number, known := t.kinds[kind]
	if !known {
		number = uint64(len(t.kinds)) + 1
		t.kinds[kind] = number
	}
	t.Mix(number)
}

// On reports whether events are recorded. Nothing that a run does may depend on it.
func (t *Trace) On() bool { return t.recorder != nil }

// MixEvent adds an event's source and label to the hash. Details are never hashed.
func (t *Trace) MixEvent(source, what string) {
	t.MixString(source)
	t.MixString(what)
}

// Event adds an event to the hash and records it. Its kind follows from source and what, and IDs in
// its details are replaced with names.
func (t *Trace) Event(source, what, format string, arguments ...any) {
	t.MixEvent(source, what)
	if !t.On() {
		return
	}
	e := timeline.Event{Kind: kindOf(source, what), Source: source, What: what, Detail: fmt.Sprintf(format, arguments...)}
	if e.Kind != timeline.KindStep { // a step quotes the user's scenario
		e.Detail = t.rewrite(e.Detail)
	}
	t.Record(e)
}

// StorageEvent is like event for a fault of a broker's disk or files. It is recorded with the broker
// as its source.
func (t *Trace) StorageEvent(broker, source, what, format string, arguments ...any) {
	t.MixEvent(source, what)
	if t.On() {
		detail := t.rewrite(fmt.Sprintf(format, arguments...))
		t.Record(timeline.Event{Kind: timeline.KindFault, Source: broker, What: source + " " + what, Detail: detail})
	}
}

// Record records an event at the current time. It neither hashes it nor changes its text.
func (t *Trace) Record(e timeline.Event) {
	if t.On() {
		e.At = t.now()
		t.recorder.Add(e)
	}
}

// AwaitOrigin announces a call of SetOrigin. Output is delayed until then, or until the run ends.
func (t *Trace) AwaitOrigin() { t.recorder.AwaitOrigin() }

// SetOrigin makes the current moment time 0 in events and violations.
func (t *Trace) SetOrigin() {
	t.origin = t.now()
	t.recorder.SetOrigin(t.origin)
}

// panicked records a panic that reached a mailbox. No simulated fault may cause one, so this ends
// the run.
func (t *Trace) panicked(reason any) {
	t.Event("actor", "panic", "%v", reason)
	t.raised = ViolationOf(reason)
}

// ViolationOf converts a panic to a violation, named after the invariant if production code found one
// broken.
func ViolationOf(reason any) *oracle.Violation {
	var broken *partitions.InvariantError
	if err, ok := reason.(error); ok && errors.As(err, &broken) {
		return oracle.NewViolation("replica: "+broken.Invariant, "got %v, want %v", broken.Got, broken.Want)
	}
	return oracle.NewViolation("panic", "%v", reason)
}

// kindsByLabel and kindsBySource give the kind of an event that Trace.Event gets as text. The label
// takes precedence.
var (
	kindsByLabel = map[string]timeline.Kind{
		"start": timeline.KindUp, "killed": timeline.KindDown, "power loss": timeline.KindDown,
		"exit": timeline.KindDown, "stopped": timeline.KindDown,
		"paused": timeline.KindPause, "resumed": timeline.KindResume,
		"disk full": timeline.KindFault, "clock": timeline.KindFault, "panics": timeline.KindFault,
		"slow":  timeline.KindFault,
		"wiped": timeline.KindFault, "dead": timeline.KindFault, "cut off": timeline.KindFault,
		"leaves": timeline.KindRebalance, "disappeared": timeline.KindRebalance, "removed": timeline.KindRebalance,
		"begins": timeline.KindTransaction, "marker": timeline.KindTransaction,
		"committed": timeline.KindTransaction, "aborted": timeline.KindTransaction,
		"setup": timeline.KindInfo, "name": timeline.KindInfo, "healed": timeline.KindInfo,
	}
	kindsBySource = map[string]timeline.Kind{
		"run": timeline.KindStep, "scenario": timeline.KindStep,
		"network": timeline.KindFault, "gossip": timeline.KindFault, "cluster": timeline.KindFault,
	}
)

func kindOf(source, what string) timeline.Kind {
	if kind, known := kindsByLabel[what]; known && source != "queues" {
		return kind
	}
	if kind, known := kindsBySource[source]; known {
		return kind
	}
	if strings.HasPrefix(what, "log ") {
		return timeline.KindLog
	}
	return timeline.KindInfo
}
