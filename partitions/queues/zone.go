package queues

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"

	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// Cursor is a place in the order in which scheduled records are released: by timestamp, and then by
// offset.
type Cursor struct {
	Time   id.Timestamp
	Offset id.Offset
}

// firstCursor is below every record, and lastCursor above.
var (
	firstCursor = Cursor{Time: math.MinInt64}
	lastCursor  = Cursor{math.MaxInt64, math.MaxInt64}
)

func (c Cursor) compare(d Cursor) int {
	if c.Time != d.Time {
		return cmp.Compare(c.Time, d.Time)
	}
	return cmp.Compare(c.Offset, d.Offset)
}

func (c Cursor) less(d Cursor) bool {
	return c.Time < d.Time || c.Time == d.Time && c.Offset < d.Offset
}

func minCursor(c, d Cursor) Cursor {
	if d.less(c) {
		return d
	}
	return c
}

func maxCursor(c, d Cursor) Cursor {
	if c.less(d) {
		return d
	}
	return c
}

// Zone is a part of the log with records that a scheduled queue has passed over. A record in it waits
// exactly if it is at or above the cursor, so the log is the only index of the waiting records.
//
// Count and Cursor are exact, unless the zone was clipped or repaired, or has lost records. They are
// then too high and too low, until a leader reads the zone.
type Zone struct {
	Span
	Count  int64        // of the waiting records
	Cursor Cursor       // the first of them
	Latest id.Timestamp // at least the timestamp of the last of them
}

// zoneBytes is what a zone counts toward MaxStateBytes.
const zoneBytes = 48

// within returns the part of z in a span that overlaps it.
func (z Zone) within(s Span) Zone {
	z.First, z.Next = max(z.First, s.First), min(z.Next, s.Next)
	z.Count = min(z.Count, int64(z.Len()))
	return z
}

// CheckZones returns an error unless the zones are ascending, disjoint, not empty, and below next.
func CheckZones(zones []Zone, next id.Offset) error {
	var end id.Offset
	for _, z := range zones {
		if z.First < end || z.Next <= z.First || z.Next > next || z.Count <= 0 || z.Count > int64(z.Len()) {
			return fmt.Errorf("the zone of %d scheduled records at offsets %d to %d is empty, out of order, or not "+
				"below offset %d: %w", z.Count, z.First, z.Next-1, next, ErrInvalid)
		}
		end = z.Next
	}
	return nil
}

// ClipZones returns the parts of zones that lie within bounds.
func ClipZones(zones []Zone, bounds Span) (clipped []Zone) {
	for _, z := range zones {
		if max(z.First, bounds.First) < min(z.Next, bounds.Next) {
			clipped = append(clipped, z.within(bounds))
		}
	}
	return clipped
}

// ZoneUpdate is the part of an Update that concerns zones. It names the state that it expects. If an
// earlier entry was lost with a damaged log, the records in question wait again. So damage repeats
// records, but neither skips one nor releases it early.
type ZoneUpdate struct {
	// From is Next of the previous update.
	From id.Offset
	// Clear removes all zones first.
	Clear bool
	// Changes are ascending, disjoint and below Update.Next.
	Changes []ZoneChange
}

// ZoneChange replaces the zone that it overlaps, or adds one. With a Count of 0 it removes the zone.
type ZoneChange struct {
	Zone
	Was Cursor // of the replaced zone; Zone.Cursor for a new one
}

// additions returns the changes that add zones.
func additions(zones []Zone) (changes []ZoneChange) {
	for _, z := range zones {
		changes = append(changes, ZoneChange{z, z.Cursor})
	}
	return changes
}

func (u *ZoneUpdate) code(c *codec.Coder, next id.Offset) {
	u.From = codeOffset(c, 0, u.From)
	c.Bool(&u.Clear)
	var end id.Offset
	codec.List(c, &u.Changes, func(z *ZoneChange) {
		z.First = codeOffset(c, end, z.First)
		z.Next = codeOffset(c, z.First, z.Next)
		codec.Int(c, &z.Count)
		codec.Int(c, &z.Latest)
		z.Cursor.code(c)
		z.Was.code(c)
		end = z.Next
		if c.Reading() && (z.First == z.Next || z.Next > next || z.Count < 0 || z.Count > int64(z.Len())) {
			c.Refuse()
		}
	})
}

func (c *Cursor) code(coder *codec.Coder) {
	codec.Int(coder, &c.Time)
	codec.Int(coder, &c.Offset)
}

// searchZones returns the index of the first zone that ends above an offset.
func (s *State) searchZones(offset id.Offset) int {
	return sort.Search(len(s.Zones), func(i int) bool { return s.Zones[i].Next > offset })
}

// prepareZones applies what must precede the move of Next to an offset.
func (s *State) prepareZones(u *ZoneUpdate, next id.Offset) {
	if u.Clear {
		s.Zones = nil
	} else if lost := (Span{s.Next, min(u.From, next)}); lost.First < lost.Next {
		s.Zones = append(s.Zones, Zone{lost, int64(lost.Len()), firstCursor, math.MaxInt64})
		s.Next = lost.Next
	}
}

// cutZones forgets the zones from an offset on.
func (s *State) cutZones(next id.Offset) {
	i := s.searchZones(next)
	s.Zones = append(s.Zones[:i], ClipZones(s.Zones[i:], Span{0, next})...)
}

func (s *State) changeZone(c ZoneChange) {
	lo := s.searchZones(c.First)
	hi := lo
	for hi < len(s.Zones) && s.Zones[hi].First < c.Next {
		hi++
	}
	z := c.Zone
	if old := s.Zones[lo:hi]; len(old) > 1 || len(old) == 1 && old[0].Cursor != c.Was { // an entry was lost
		z.Span, z.Cursor = Span{min(z.First, old[0].First), max(z.Next, old[len(old)-1].Next)}, minCursor(z.Cursor, c.Was)
		for _, o := range old {
			z.Cursor, z.Latest = minCursor(z.Cursor, o.Cursor), max(z.Latest, o.Latest)
		}
		z.Count = int64(z.Len())
	}
	if z.Count > 0 {
		s.Zones = slices.Replace(s.Zones, lo, hi, z)
	} else if s.Zones = slices.Delete(s.Zones, lo, hi); len(s.Zones) == 0 {
		s.Zones = nil
	}
}
