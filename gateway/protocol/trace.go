package protocol

import (
	"encoding/hex"
	"errors"
)

// TraceContext says where a request belongs in a trace, as W3C's traceparent does. A request of any API may bring one.
type TraceContext struct {
	Trace  [16]byte
	Parent [8]byte // the span that the request was made in
	Flags  byte    // the lowest bit: the trace is being recorded
}

// traceKey is the key of a request's body that has its trace context.
const traceKey = "traceparent"

// traceBytes is the length of a traceparent: 00-TRACE-PARENT-FLAGS, in lower-case hexadecimal digits.
const traceBytes = 2 + 1 + 32 + 1 + 16 + 1 + 2

var errTraceContext = errors.New("protocol: invalid W3C traceparent")

// ParseTraceContext reads a traceparent. Later versions of it may have more behind what this one has.
func ParseTraceContext(text string) (*TraceContext, error) {
	if len(text) < traceBytes || len(text) > traceBytes && (text[:2] == "00" || text[traceBytes] != '-') {
		return nil, errTraceContext
	}
	text = text[:traceBytes]
	for i, c := range []byte(text) {
		dash := i == 2 || i == 35 || i == 52
		if dash != (c == '-') || !dash && (c < '0' || c > '9') && (c < 'a' || c > 'f') {
			return nil, errTraceContext
		}
	}
	var t TraceContext
	var flags [1]byte
	_, _ = hex.Decode(t.Trace[:], []byte(text[3:35])) // nothing but digits is left
	_, _ = hex.Decode(t.Parent[:], []byte(text[36:52]))
	_, _ = hex.Decode(flags[:], []byte(text[53:]))
	t.Flags = flags[0]
	if text[:2] == "ff" || t.Trace == [16]byte{} || t.Parent == [8]byte{} {
		return nil, errTraceContext
	}
	return &t, nil
}

// TraceID returns the trace's name, as tools for traces show it.
func (t *TraceContext) TraceID() string { return hex.EncodeToString(t.Trace[:]) }

// fewKeys is how many keys a map of msgpack can have whose first byte counts them. No request has as many.
const fewKeys = 15

// putTrace adds a traceparent to a body that ends the frame and begins at an offset of it.
func (w *writer) putTrace(body int, traceparent string) {
	w.buf.Bytes()[body]++
	w.str(traceKey)
	w.str(traceparent)
}

// unknown passes over the value of a key that the message does not have. It may be the trace context of a request, which has nothing to do
// with what is asked: one that is malformed is no reason to refuse that.
func (r *reader) unknown(key []byte, outermost bool) {
	if !outermost || string(key) != traceKey || r.peek() != kindStr {
		r.skip()
		return
	}
	r.trace, _ = ParseTraceContext(borrow(r.take()))
}
