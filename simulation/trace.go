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
)

// Trace keeps a running hash over every event of a run, and optionally prints a line for each
// notable event.
type Trace struct {
	hash   uint64
	steps  uint64
	out    io.Writer // nil if nothing is printed
	now    func() time.Duration
	kinds  map[reflect.Type]uint64 // of messages, numbered as they first appear
	ticks  bool                    // the current message is a replica's tick
	raised *oracle.Violation       // the violation for a panic or a logged error, if there was one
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
	return &Trace{hash: fnvOffset, out: out, kinds: map[reflect.Type]uint64{}, now: func() time.Duration { return 0 }}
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

// event adds an event to the hash and prints it. Only source and what are hashed, not the formatted
// details.
func (t *Trace) event(source, what, format string, arguments ...any) {
	t.mixString(source)
	t.mixString(what)
	if t.out != nil {
		fmt.Fprintf(t.out, "%s  %-12s %-14s %s\n", oracle.Moment(t.now()), source, what, fmt.Sprintf(format, arguments...))
	}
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
