package recordfilter

import (
	"troupe/gateway/tools/schemaclient"
	"troupe/partitions/batch"
)

// A Filter is a parsed filter. It is not safe for concurrent use.
type Filter struct {
	// Pause, if set, is called at short intervals of work, also within a record. Its error ends
	// Match.
	Pause func() error

	text    string
	root    predicate
	key     []byte // see Key
	work    int    // steps since the last pause
	warning string

	// The state of one call of Match.
	decoder Decoder
	parts   [2]content // by schemaclient.Part
	headers []batch.RecordHeader
	err     error // from Pause; once it is set, the results of predicates are arbitrary
}

// A Decoder applies schemas to the record that is being matched.
type Decoder interface {
	// JSON returns the decoded key or value, or nil if it must be compared as stored.
	JSON(schemaclient.Part) []byte
}

// predicate evaluates a part of a filter for the filter's current record.
type predicate func(*Filter) bool

// pauseSteps is the work between two pauses. A step is to scan one byte, or to apply one element of
// a pattern to it.
const pauseSteps = 64 << 10

// String returns the text that was parsed.
func (f *Filter) String() string { return f.text }

// Key returns the text that the key of every matching record has, or nil if the filter requires none. The text is
// not empty. A key with a schema has that text once it is decoded. The result is nil for a nil Filter.
func (f *Filter) Key() []byte {
	if f == nil {
		return nil
	}
	return f.key
}

// Warning says why the filter may have misjudged a record so far, or is empty. It is empty for nil.
func (f *Filter) Warning() string {
	if f == nil {
		return ""
	}
	return f.warning
}

// Match reports whether a record matches. It decodes only the parts that it compares, each at most
// once. It fails only if Pause does.
func (f *Filter) Match(key, value []byte, headers []batch.RecordHeader, decoder Decoder) (bool, error) {
	f.parts[schemaclient.Key], f.parts[schemaclient.Value] = content{stored: key}, content{stored: value}
	f.headers, f.decoder, f.err = headers, decoder, nil
	matched := f.root(f)
	return matched && f.err == nil, f.err
}

// spend accounts for work that is about to be done, and reports whether it may proceed.
func (f *Filter) spend(steps int) bool {
	if f.work += steps; f.work >= pauseSteps && f.err == nil {
		if f.work = 0; f.Pause != nil {
			f.err = f.Pause()
		}
	}
	return f.err == nil
}

func and(a, b predicate) predicate { return func(f *Filter) bool { return a(f) && b(f) } }
func or(a, b predicate) predicate  { return func(f *Filter) bool { return a(f) || b(f) } }
func not(a predicate) predicate    { return func(f *Filter) bool { return !a(f) } }
