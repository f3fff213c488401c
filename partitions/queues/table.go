package queues

import (
	"cmp"
	"fmt"
	"slices"

	"troupe/partitions/codec"
)

// Table holds the state of all queues of a partition.
//
//	table  count | count × update | count | count × dropped ID
//
// Each Update creates the state of one queue: Lock is the last lock, offsets outside Ranges are
// finished, and Zones and Kept are set only to add some. An empty table is encoded as nothing.
type Table struct {
	// States are in ascending order of their IDs.
	States []*State
	// Dropped has the IDs of the last maxDropped deleted queues, oldest first. A leader whose catalog
	// is stale may still list them, and would otherwise restart them and redeliver finished records.
	Dropped []ID
}

// maxDropped limits Table.Dropped. A deleted queue can restart only under a leader whose catalog has
// missed more than this many deletions of the partition's queues.
const maxDropped = 1024

// appendDropped appends an ID to a list like Table.Dropped, and evicts the oldest if the list is full.
func appendDropped(dropped []ID, q ID) []ID {
	if len(dropped) == maxDropped {
		dropped = slices.Delete(dropped, 0, 1)
	}
	return append(dropped, q)
}

func (t Table) empty() bool { return len(t.States) == 0 && len(t.Dropped) == 0 }

// Apply applies the payload of a queue entry. Errors unwrap to ErrMalformed.
func (t *Table) Apply(payload []byte) error {
	u, err := ParseUpdate(payload)
	if err != nil {
		return err
	}
	i, found := slices.BinarySearchFunc(t.States, u.Queue, func(s *State, q ID) int { return cmp.Compare(s.Queue, q) })
	switch {
	case u.Drop:
		if found {
			t.States = slices.Delete(t.States, i, i+1)
		}
		t.Dropped = appendDropped(t.Dropped, u.Queue)
	case found:
		t.States[i].apply(&u)
	default:
		t.States = slices.Insert(t.States, i, newState(&u))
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
	if t.empty() {
		return nil
	}
	c := codec.Writer(nil)
	codec.List(c, &t.States, func(p **State) {
		s := *p
		u := Update{Queue: s.Queue, Next: s.Next, Lock: s.LastLock, Totals: s.Totals, Ranges: s.Ranges, Kept: s.Kept}
		if len(s.Zones) > 0 {
			u.Zones = &ZoneUpdate{Changes: additions(s.Zones)}
		}
		u.code(c)
	})
	codec.List(c, &t.Dropped, func(q *ID) { codec.Uint(c, q) })
	return c.Written()
}

// ParseTable decodes what Encode returned. Errors unwrap to ErrMalformed.
func ParseTable(b []byte) (Table, error) {
	if len(b) == 0 {
		return Table{}, nil
	}
	var (
		t    Table
		last ID
	)
	c := codec.Reader(b)
	codec.List(c, &t.States, func(s **State) {
		var u Update
		u.code(c)
		*s = (&State{Queue: u.Queue, Next: u.Next, LastLock: u.Lock, Totals: u.Totals, Ranges: u.Ranges, Kept: u.Kept})
		if u.Drop || u.Queue <= last || !(*s).addZones(u.Zones) || (*s).checkRanges() != nil {
			c.Refuse()
			return
		}
		(*s).count(u.Ranges, 1)
		(*s).keptRecords, (*s).keptReasonBytes = (*s).keptSums()
		last = u.Queue
	})
	codec.List(c, &t.Dropped, func(q *ID) { codec.Uint(c, q) })
	if !c.Whole() || t.empty() || len(t.Dropped) > maxDropped {
		return Table{}, fmt.Errorf("invalid state of queues (%d bytes): %w", len(b), ErrMalformed)
	}
	return t, nil
}

// addZones takes the zones of a table's update, and reports whether Encode could have written them.
func (s *State) addZones(u *ZoneUpdate) bool {
	if u == nil {
		return true
	}
	for _, c := range u.Changes {
		s.Zones = append(s.Zones, c.Zone)
	}
	return u.From == 0 && !u.Clear && len(s.Zones) > 0 && slices.Equal(u.Changes, additions(s.Zones))
}

// Check returns an error if a state violates its invariants.
func (t Table) Check() error {
	for _, s := range t.States {
		if err := s.checkRanges(); err != nil {
			return err
		}
		var sums State
		sums.count(s.Ranges, 1)
		if sums.records != s.records || sums.reasonBytes != s.reasonBytes {
			return fmt.Errorf("queue %d counts %v records, but has %v", s.Queue, s.records, sums.records)
		}
		if records, bytes := s.keptSums(); records != s.keptRecords || bytes != s.keptReasonBytes {
			return fmt.Errorf("queue %d counts %d kept records, but has %d", s.Queue, s.keptRecords, records)
		}
	}
	return nil
}

func (s *State) checkRanges() error {
	return cmp.Or(s.checkOrder(), CheckZones(s.Zones, s.Next), s.checkKept())
}

func (s *State) checkOrder() error {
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
