package queues

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// ErrMalformed means that an encoded Update or Table is invalid.
var ErrMalformed = errors.New("queues: malformed state")

// Update changes the state of one queue. It is the payload of a queue entry. Numbers are varints,
// signed ones (s) in zigzag form:
//
//	update  queue | kind | next | lock | totals | count | count × range | zones, if kind is 2 or 4 |
//	        kept, if kind is 3 or 4
//	totals  delivered s | accepted s | released s | expired s | rejected s | exhausted s |
//	        dead-lettered s | trimmed s | redriven s
//	range   distance from the end of the previous range, or from 0 | length | phase | and then for
//	        finished   nothing
//	        available  count s
//	        locked     count s | millis s | until s | lock | member | session
//	        delayed    count s | millis s | until s
//	        dead       count s | cause | length | reason
//	        keyed      as locked | key
//	zones   from | clear | count | count × zone
//	zone    distance and length, as of a range | records s | latest s | cursor | replaced cursor
//	cursor  timestamp s | offset s
//	kept    count, from 1 | count × (range: finished or dead | time of death s, if dead)
//
// If kind is 1, the update drops the queue and ends there. Kind 2 needs feature level 29, and kinds
// 3 and 4 level 31. Phase 5, keyed, is a locked range with a Range.Key. It needs feature level 10.
type Update struct {
	Queue ID
	// Drop deletes the queue's state, and adds its ID to Table.Dropped.
	Drop bool
	// Next replaces State.Next. The offsets that it passes become available, unless Ranges say
	// otherwise. So a leader needs no entry to admit records, and an entry that is lost with a damaged
	// log causes redeliveries, but skips no record.
	Next id.Offset
	// Lock is the number of the lock that the update creates, or 0.
	Lock Lock
	// Totals are added to the state's.
	Totals Totals
	// Ranges overwrite the state of their offsets. They are ascending, disjoint and below Next.
	Ranges []Range
	// Zones is set in every update of a scheduled queue, and in those that change zones.
	Zones *ZoneUpdate
	// Kept overwrite State.Kept, and are Dead or Finished. They are ordered as Ranges are. A record that
	// Ranges make unfinished leaves State.Kept anyway.
	Kept []Range
}

// The kinds of an encoded Update.
const (
	plainUpdate     uint8 = 0
	dropUpdate      uint8 = 1
	zonedUpdate     uint8 = 2
	keptUpdate      uint8 = 3
	zonedKeptUpdate uint8 = 4
)

// codeKind codes whether the update has Drop, Zones or Kept, and reports the last.
func (u *Update) codeKind(c *codec.Coder) (kept bool) {
	kind := plainUpdate
	switch {
	case u.Drop:
		kind = dropUpdate
	case u.Zones != nil && len(u.Kept) > 0:
		kind = zonedKeptUpdate
	case u.Zones != nil:
		kind = zonedUpdate
	case len(u.Kept) > 0:
		kind = keptUpdate
	}
	switch codec.Uint(c, &kind); {
	case !c.Reading(), kind == plainUpdate, kind == keptUpdate:
	case kind == dropUpdate:
		u.Drop = true
	case kind == zonedUpdate, kind == zonedKeptUpdate:
		u.Zones = new(ZoneUpdate)
	default:
		c.Refuse()
	}
	return kind == keptUpdate || kind == zonedKeptUpdate
}

// AppendTo appends the encoded update to dst.
func (u *Update) AppendTo(dst []byte) []byte {
	c := codec.Writer(dst)
	u.code(c)
	return c.Written()
}

// ParseUpdate decodes the payload of a queue entry. Errors unwrap to ErrMalformed.
func ParseUpdate(payload []byte) (Update, error) {
	var u Update
	c := codec.Reader(payload)
	u.code(c)
	if !c.Whole() || u.Queue == 0 {
		return Update{}, fmt.Errorf("invalid queue entry (%d bytes): %w", len(payload), ErrMalformed)
	}
	return u, nil
}

func (u *Update) code(c *codec.Coder) {
	codec.Uint(c, &u.Queue)
	kept := u.codeKind(c)
	if u.Drop {
		return
	}
	u.Next = codeOffset(c, 0, u.Next)
	codec.Uint(c, &u.Lock)
	for _, total := range u.Totals.fields() {
		codec.Int(c, total)
	}
	var end id.Offset
	codec.List(c, &u.Ranges, func(r *Range) {
		r.code(c, end)
		end = r.Next
	})
	if c.Reading() && end > u.Next {
		c.Refuse()
	}
	if u.Zones != nil {
		u.Zones.code(c, u.Next)
	}
	if kept {
		u.codeKept(c)
	}
}

func (u *Update) codeKept(c *codec.Coder) {
	var end id.Offset
	codec.List(c, &u.Kept, func(r *Range) {
		if r.code(c, end); r.Phase == Dead {
			codec.Int(c, &r.Until)
		} else if r.Phase != Finished {
			c.Refuse()
		}
		end = r.Next
	})
	if c.Reading() && (len(u.Kept) == 0 || end > u.Next) {
		c.Refuse()
	}
}

// codeOffset codes an offset as its distance from a base, and returns it.
func codeOffset(c *codec.Coder, base, offset id.Offset) id.Offset {
	distance := uint64(offset - base)
	codec.Uint(c, &distance)
	if distance > uint64(math.MaxInt64-base) {
		c.Refuse()
		return base
	}
	return base + id.Offset(distance)
}

// keyedPhase is the stored phase of a Locked range that has a Key.
const keyedPhase Phase = 5

func (r *Range) code(c *codec.Coder, previous id.Offset) {
	r.First = codeOffset(c, previous, r.First)
	r.Next = codeOffset(c, r.First, r.Next)
	stored := r.Phase
	if r.Key != 0 {
		stored = keyedPhase
	}
	codec.Uint(c, &stored)
	if stored == keyedPhase {
		r.Phase = Locked
	} else {
		r.Phase = stored
	}
	if r.Phase != Finished {
		codec.Int(c, &r.Count)
	}
	if r.Phase == Locked || r.Phase == Delayed {
		codec.Int(c, &r.Millis)
		codec.Int(c, &r.Until)
	}
	switch r.Phase {
	case Locked:
		codec.Uint(c, &r.Lock)
		codec.Uint(c, &r.Holder.Member)
		codec.Uint(c, &r.Holder.Session)
	case Dead:
		codec.Uint(c, &r.Cause)
		codec.Text(c, &r.Reason)
	}
	if stored == keyedPhase {
		codec.Uint(c, &r.Key)
		if r.Key == 0 {
			c.Refuse()
		}
	}
	if c.Reading() && (r.First == r.Next || r.Phase > Dead || r.Count < 0 || r.Millis < 0 || r.Cause > Exhausted) {
		c.Refuse()
	}
}

// String describes the update in one line. It omits reasons, which are users' text.
func (u Update) String() string {
	if u.Drop {
		return fmt.Sprintf("queue %d: deleted", u.Queue)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "queue %d: next offset %d", u.Queue, u.Next)
	for _, r := range u.Ranges {
		fmt.Fprintf(&b, "; %d-%d %v", r.First, r.Next-1, r.Phase)
		if r.Count > 0 {
			fmt.Fprintf(&b, " (delivery %d)", r.Count)
		}
	}
	for _, r := range u.Kept {
		what := "kept"
		if r.Phase == Finished {
			what = "no longer kept"
		}
		fmt.Fprintf(&b, "; %d-%d %s", r.First, r.Next-1, what)
	}
	if u.Zones != nil {
		for _, z := range u.Zones.Changes {
			fmt.Fprintf(&b, "; %d-%d has %d scheduled", z.First, z.Next-1, z.Count)
			if z.Count > 0 {
				fmt.Fprintf(&b, " (from timestamp %d)", z.Cursor.Time)
			}
		}
	}
	return b.String()
}
