package oracle

import (
	"cmp"
	"testing"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// keyScript builds the history of one key, in which each step follows the previous one. A record's value is its offset.
type keyScript struct {
	keys   *Keys
	log    KeyedLog
	bounds KeyBounds
	now    time.Duration
	first  *Violation
}

func (s *keyScript) note(v *Violation) {
	s.first, s.now = cmp.Or(s.first, v), s.now+time.Second
}

func (s *keyScript) follow() {
	s.note(s.keys.Follow(&s.log, id.Offset(len(s.log.Records)), s.bounds, s.now))
}

// write commits and acknowledges a batch.
func (s *keyScript) write(records int, w KeyWrite) {
	for range records {
		n := len(s.log.Records)
		s.log.Records, w.Values = append(s.log.Records, Record{Offset: id.Offset(n), Value: Value(n), Key: "k"}), append(w.Values, Value(n))
	}
	w.Invoked = s.now
	s.keys.Sent(&w)
	s.follow()
	s.note(s.keys.Acknowledged(w.Values[0], id.Offset(len(s.log.Records)-1), s.now))
}

// read gets a whole history.
func (s *keyScript) read(offsets ...id.Offset) {
	s.follow()
	p := &KeyPage{
		Request:  &protocol.ReadKeyRequest{Key: []byte("k"), After: NoVersion, Before: NoVersion},
		Response: &protocol.ReadKeyResponse{Current: true, Version: NoVersion, Complete: s.bounds == KeyBounds{}},
		Invoked:  s.now, Completed: s.now, Before: s.bounds,
	}
	for _, at := range offsets {
		p.Records, p.Response.Version = append(p.Records, Seen{Offset: at, Value: Value(at)}), at
	}
	s.note(s.keys.Read(p))
}

func (s *keyScript) refused(ifVersion id.Offset, name string) *KeyWrite {
	w := &KeyWrite{Values: []Value{100}, Invoked: s.now, IfVersion: ifVersion, ID: name}
	s.keys.Sent(w)
	return w
}

func TestKeys(t *testing.T) {
	for _, c := range []struct {
		name, want string
		steps      func(*keyScript)
	}{
		{"whole history", "", func(s *keyScript) { s.read(0, 1, 2) }},
		{"stale history", "key-not-linearizable", func(s *keyScript) { s.read(0) }},
		{"false absence", "key-not-linearizable", func(s *keyScript) { s.read() }},
		{"half a batch", "key-history", func(s *keyScript) { s.read(0, 1) }},
		{"hole", "key-history", func(s *keyScript) { s.read(0, 2) }},
		{"wrong order", "key-page", func(s *keyScript) { s.read(1, 0, 2) }},
		{"trimmed", "", func(s *keyScript) { s.bounds.Start = 3; s.read() }},
		{"trimmed but served", "deleted-served", func(s *keyScript) { s.bounds.Start = 1; s.read(0, 1, 2) }},
		{"compacted", "", func(s *keyScript) { s.bounds.Compacted = 3; s.read(2) }},
		{"compacted away", "key-not-linearizable", func(s *keyScript) { s.bounds.Compacted = 3; s.read() }},
		{"condition holds", "", func(s *keyScript) { s.write(1, KeyWrite{IfVersion: 2}) }},
		{"old version", "key-condition-ignored", func(s *keyScript) { s.write(1, KeyWrite{IfVersion: 0}) }},
		{"not new", "key-condition-ignored", func(s *keyScript) { s.write(1, KeyWrite{IfVersion: NoVersion, IfNew: true}) }},
		{"ID twice", "key-id-twice", func(s *keyScript) { s.write(1, KeyWrite{IfVersion: NoVersion, ID: "a"}) }},
		{"ID after a trim", "", func(s *keyScript) { s.bounds.Start = 1; s.write(1, KeyWrite{IfVersion: NoVersion, ID: "a"}) }},
		{"conflict", "", func(s *keyScript) { s.note(s.keys.Conflict("k", s.refused(0, ""), 2, s.now)) }},
		{"stale conflict", "key-not-linearizable", func(s *keyScript) { s.note(s.keys.Conflict("k", s.refused(2, ""), 0, s.now)) }},
		{"false conflict", "key-false-conflict", func(s *keyScript) { s.note(s.keys.Conflict("k", s.refused(2, ""), 2, s.now)) }},
		{"conflict of a retry", "key-false-conflict", func(s *keyScript) { s.note(s.keys.Conflict("k", s.refused(0, "a"), 2, s.now)) }},
		{"duplicate", "", func(s *keyScript) { s.note(s.keys.Duplicate("k", s.refused(0, "a"), 0, s.now)) }},
		{"false duplicate", "key-false-duplicate", func(s *keyScript) { s.note(s.keys.Duplicate("k", s.refused(0, "b"), 0, s.now)) }},
		{"lost append", "lost-write", func(s *keyScript) { s.note(s.keys.Acknowledged(s.refused(2, "").Values[0], 2, s.now)) }},
	} {
		s := &keyScript{keys: NewKeys(id.Partition{})}
		s.write(1, KeyWrite{IfVersion: NoVersion, IfNew: true, ID: "a"})
		s.write(2, KeyWrite{IfVersion: 0})
		c.steps(s)
		s.note(s.keys.Finish(Never))
		if got := cmp.Or(s.first, &Violation{}); got.Invariant != c.want {
			t.Errorf("%s: got %v, want %q", c.name, got, c.want)
		}
	}
}
