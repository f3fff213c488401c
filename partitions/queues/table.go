package queues

import (
	"cmp"
	"fmt"
	"slices"

	"troupe/partitions/codec"
)

// Table holds the state of all queues of a partition, in ascending order of their IDs.
//
// It is encoded as a count, and for each queue the Update that creates its state: Lock is the last
// lock, and offsets outside Ranges are finished. An empty table is encoded as nothing.
type Table []*State

// Apply applies the payload of a queue entry. Errors unwrap to ErrMalformed.
func (t *Table) Apply(payload []byte) error {
	u, err := ParseUpdate(payload)
	if err != nil {
		return err
	}
	i, found := slices.BinarySearchFunc(*t, u.Queue, func(s *State, q ID) int { return cmp.Compare(s.Queue, q) })
	switch {
	case u.Drop && found:
		*t = slices.Delete(*t, i, i+1)
	case u.Drop:
	case found:
		(*t)[i].apply(&u)
	default:
		*t = slices.Insert(*t, i, newState(&u))
	}
	return nil
}

// newState returns the state after a queue's first update.
func newState(u *Update) *State {
	s := &State{Queue: u.Queue, Next: u.Next}
	s.apply(u)
	return s
}

// Encode returns the encoded table, or nil if it is empty. Equal tables have equal encodings.
func (t Table) Encode() []byte {
	if len(t) == 0 {
		return nil
	}
	c := codec.Writer(nil)
	codec.List(c, (*[]*State)(&t), func(p **State) {
		s := *p
		u := Update{Queue: s.Queue, Next: s.Next, Lock: s.LastLock, Totals: s.Totals, Ranges: s.Ranges}
		u.code(c)
	})
	return c.Written()
}

// ParseTable decodes what Encode returned. Errors unwrap to ErrMalformed.
func ParseTable(b []byte) (Table, error) {
	if len(b) == 0 {
		return nil, nil
	}
	var (
		states []*State
		last   ID
	)
	c := codec.Reader(b)
	codec.List(c, &states, func(s **State) {
		var u Update
		u.code(c)
		if *s = (&State{Queue: u.Queue, Next: u.Next, LastLock: u.Lock, Totals: u.Totals, Ranges: u.Ranges}); u.Drop ||
			u.Queue <= last || (*s).checkRanges() != nil {
			c.Refuse()
			return
		}
		(*s).count(u.Ranges, 1)
		last = u.Queue
	})
	if !c.Whole() || len(states) == 0 {
		return nil, fmt.Errorf("invalid state of queues (%d bytes): %w", len(b), ErrMalformed)
	}
	return states, nil
}

// Check returns an error if a state violates its invariants.
func (t Table) Check() error {
	for _, s := range t {
		if err := s.checkRanges(); err != nil {
			return err
		}
		var sums State
		if sums.count(s.Ranges, 1); sums.records != s.records || sums.reasonBytes != s.reasonBytes {
			return fmt.Errorf("queue %d counts %v records, but has %v", s.Queue, s.records, sums.records)
		}
	}
	return nil
}

func (s *State) checkRanges() error {
	var previous Range
	for _, r := range s.Ranges {
		if r.First < previous.Next || r.First >= r.Next || r.Next > s.Next || r.Phase == Finished || r.Phase > Dead ||
			previous.continuedBy(r) {
			return fmt.Errorf("queue %d with next offset %d has range %v after %v", s.Queue, s.Next, r, previous)
		}
		previous = r
	}
	return nil
}
