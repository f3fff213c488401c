package simulation

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"reflect"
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
	recorder *timeline.Recorder // nil if nothing is recorded
	names    *names             // nil without a World
	origin   time.Duration      // the time 0 of events and violations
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

// castagnoli is the CRC table with which byte strings are hashed.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// NewTrace returns an empty trace that prints to out, if that is not nil.
func NewTrace(out io.Writer) *Trace {
	t := &Trace{hash: fnvOffset, kinds: map[reflect.Type]uint64{}, now: func() time.Duration { return 0 }}
	if out != nil {
		t.recorder = timeline.NewRecorder(timeline.Options{Text: out})
	}
	return t
}

// Hash is the hash of everything so far.
func (t *Trace) Hash() uint64 { return t.hash }

func (t *Trace) mix(v uint64) {
	for range 8 {
		t.hash = (t.hash ^ v&0xff) * fnvPrime
		v >>= 8
	}
}

func (t *Trace) mixString(s string) {
	for i := range len(s) {
		t.hash = (t.hash ^ uint64(s[i])) * fnvPrime
	}
	t.mix(uint64(len(s)))
}

// mixBytes adds the checksum and length of b, which is faster than hashing each byte.
func (t *Trace) mixBytes(b []byte) {
	t.mix(uint64(crc32.Checksum(b, castagnoli))<<32 | uint64(len(b)))
}

// mixKind adds the number of a message's type, not its name: renaming a type leaves the hash of every run as it was.
func (t *Trace) mixKind(message any) {
	kind := reflect.TypeOf(message)
	number, known := t.kinds[kind]
	if !known {
		number = uint64(len(t.kinds)) + 1
		t.kinds[kind] = number
	}
	t.mix(number)
}

// on reports whether events are recorded. Nothing that a run does may depend on it.
func (t *Trace) on() bool { return t.recorder != nil }

// mixEvent adds an event's source and label to the hash. Details are never hashed.
func (t *Trace) mixEvent(source, what string) {
	t.mixString(source)
	t.mixString(what)
}

// event adds an event to the hash and records it. Its kind follows from source and what, and IDs in
// its details are replaced with names.
func (t *Trace) event(source, what, format string, arguments ...any) {
	t.mixEvent(source, what)
	if !t.on() {
		return
	}
	e := timeline.Event{Kind: kindOf(source, what), Source: source, What: what, Detail: fmt.Sprintf(format, arguments...)}
	if e.Kind != timeline.KindStep { // a step quotes the user's scenario
		e.Detail = t.names.rewrite(e.Detail)
	}
	t.record(e)
}

// storageEvent is like event for a fault of a broker's disk or files. It is recorded with the broker
// as its source.
func (t *Trace) storageEvent(broker, source, what, format string, arguments ...any) {
	t.mixEvent(source, what)
	if t.on() {
		detail := t.names.rewrite(fmt.Sprintf(format, arguments...))
		t.record(timeline.Event{Kind: timeline.KindFault, Source: broker, What: source + " " + what, Detail: detail})
	}
}

// record records an event at the current time. It neither hashes it nor changes its text.
func (t *Trace) record(e timeline.Event) {
	if t.on() {
		e.At = t.now()
		t.recorder.Add(e)
	}
}

// awaitOrigin announces a call of setOrigin. Output is delayed until then, or until the run ends.
func (t *Trace) awaitOrigin() { t.recorder.AwaitOrigin() }

// setOrigin makes the current moment time 0 in events and violations.
func (t *Trace) setOrigin() {
	t.origin = t.now()
	t.recorder.SetOrigin(t.origin)
}

// panicked records a panic that reached a mailbox. No simulated fault may cause one, so this ends
// the run.
func (t *Trace) panicked(reason any) {
	t.event("actor", "panic", "%v", reason)
	t.raised = raised(reason)
}

// raised converts a panic to a violation, named after the invariant if production code found one
// broken.
func raised(reason any) *oracle.Violation {
	var broken *partitions.InvariantError
	if err, ok := reason.(error); ok && errors.As(err, &broken) {
		return oracle.NewViolation("replica: "+broken.Invariant, "got %v, want %v", broken.Got, broken.Want)
	}
	return oracle.NewViolation("panic", "%v", reason)
}
