package oracle

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// keyView is a response, reduced to the versions of its key that explain it.
type keyView struct {
	what               string
	invoked, completed time.Duration
	versions           []id.Offset // ascending
	below              id.Offset   // so does any version below this offset, because it may have been trimmed
}

func (v *keyView) allows(version id.Offset) bool {
	_, found := slices.BinarySearch(v.versions, version)
	return found || version < v.below
}

// add allows the version after record i, unless that is in the middle of a batch.
func (v *keyView) add(h *keyHistory, i int) {
	whole := i < 0 || i+1 == len(h.records) || h.records[i+1].write != h.records[i].write
	if whole && h.version(i) >= v.below {
		v.versions = append(v.versions, h.version(i))
	}
}

func (v *keyView) unexplained() bool { return len(v.versions) == 0 && v.below == NoVersion }

// shows reports whether a key whose last record is number last may be reported to have a version.
func (h *keyHistory) shows(last int, version id.Offset, b KeyBounds) bool {
	return version == h.version(last) || version == NoVersion && h.mayBeGone(last, last, b)
}

// Conflict checks the response that the condition of a write fails, because its key has a version.
func (k *Keys) Conflict(key string, w *KeyWrite, version id.Offset, at time.Duration) *Violation {
	h := k.history(key, at)
	view := keyView{what: fmt.Sprintf("a conflict with version %d", version), invoked: w.Invoked, completed: at, below: NoVersion}
	if version == NoVersion && w.IfVersion != NoVersion {
		view.below = k.bounds.Start
	}
	for i := -1; i < len(h.records); i++ {
		if !h.shows(i, version, k.bounds) || h.retainedID(w.ID, i, k.bounds) != NoVersion {
			continue
		}
		if w.IfVersion != NoVersion && w.IfVersion != version || w.IfNew && version != NoVersion && !h.records[i].Tombstone {
			view.add(h, i)
		}
	}
	if view.unexplained() {
		return NewViolation("key-false-conflict",
			"an append to key %q of %v with if_version=%d, if_new=%v and the ID %q got %s, which no state of the log explains: %s",
			key, k.partition, w.IfVersion, w.IfNew, w.ID, view.what, k.describe(h))
	}
	h.views = append(h.views, view)
	return k.Refused(w)
}

// KeyPage is a read by key and its response.
type KeyPage struct {
	Request            *protocol.ReadKeyRequest
	Response           *protocol.ReadKeyResponse
	Records            []Seen // those of the response
	Invoked, Completed time.Duration
	Before             KeyBounds // at Invoked
}

// covered returns the offsets for which the page claims to have every record of its key.
func (p *KeyPage) covered() OffsetRange {
	q, a := p.Request, p.Response
	r := OffsetRange{q.After + 1, q.Before}
	if q.Before == NoVersion {
		r.Next = math.MaxInt64
	}
	if a.More && q.NewestFirst {
		r.First = a.Next
	} else if a.More {
		r.Next = a.Next + 1
	}
	return r
}

func (r OffsetRange) has(offset id.Offset) bool { return offset >= r.First && offset < r.Next }

// String describes the request and the response.
func (p *KeyPage) String() string {
	q, a, offsets := p.Request, p.Response, []id.Offset{}
	for _, r := range p.Records {
		offsets = append(offsets, r.Offset)
	}
	return fmt.Sprintf("a read (after %d, before %d, newest first %v, limit %d) with the offsets %v (more %v, next %d, "+
		"current %v, version %d, complete %v)",
		q.After, q.Before, q.NewestFirst, q.Limit, offsets, a.More, a.Next, a.Current, a.Version, a.Complete)
}

// malformed returns what is wrong with the page whatever the log holds, or "".
func (p *KeyPage) malformed(now KeyBounds) string {
	q, a, n := p.Request, p.Response, len(p.Records)
	for i, r := range p.Records {
		if !p.covered().has(r.Offset) || i > 0 && (r.Offset == p.Records[i-1].Offset || r.Offset < p.Records[i-1].Offset != q.NewestFirst) {
			return "has a record out of order or out of range"
		}
	}
	switch {
	case n > int(cmp.Or(q.Limit, protocol.MaxKeyRecords)):
		return "exceeds its limit"
	case a.More && (a.Next <= q.After || q.Before != NoVersion && a.Next >= q.Before):
		return "makes no progress"
	case a.Current != (q.Before == NoVersion && (!a.More || q.NewestFirst && n > 0)), !a.Current && a.Version != NoVersion:
		return "is wrong about whether it reaches the newest record"
	case a.Current && n > 0 && a.Version != max(p.Records[0].Offset, p.Records[n-1].Offset):
		return "has another version than its newest record"
	case !a.Complete && a.Misplaced == 0 && q.After+1 >= max(now.Start, now.Compacted):
		return "is called incomplete, although nothing was removed"
	}
	return ""
}

// Read checks that a page equals a scan of the log as it was after some batch. Finish checks that this state was
// the present one during the request.
func (k *Keys) Read(p *KeyPage) *Violation {
	h := k.history(string(p.Request.Key), p.Completed)
	fail := func(invariant, why string) *Violation {
		return NewViolation(invariant, "for key %q of %v, %v %s: %s", p.Request.Key, k.partition, p, why, k.describe(h))
	}
	if why := p.malformed(k.bounds); why != "" {
		return fail("key-page", why)
	}
	returned, newest := make([]bool, len(h.records)), -1
	for _, r := range p.Records {
		i, found := slices.BinarySearchFunc(h.records, r.Offset, func(r keyRecord, at id.Offset) int { return cmp.Compare(r.Offset, at) })
		switch {
		case !found || h.records[i].Value != r.Value:
			return fail("key-history", fmt.Sprintf("has value %d at offset %d, which is not committed there", r.Value, r.Offset))
		case r.Offset < p.Before.Start:
			return fail("deleted-served", fmt.Sprintf("began after a trim to offset %d", p.Before.Start))
		case i+1 < len(h.records) && h.records[i+1].Offset < p.Before.Settled:
			return fail("superseded-read", fmt.Sprintf("began after compaction was complete below offset %d", p.Before.Settled))
		}
		returned[i], newest = true, max(newest, i)
	}
	view := h.explain(p, returned, newest, k.bounds)
	if view.unexplained() {
		return fail("key-history", "equals no scan of the log")
	}
	h.views = append(h.views, view)
	return nil
}

// explain finds the versions at which a scan may give a page. The page has the records that are marked in returned,
// of which number newest is the last.
func (h *keyHistory) explain(p *KeyPage, returned []bool, newest int, b KeyBounds) keyView {
	a, covered := p.Response, p.covered()
	view := keyView{what: p.String(), invoked: p.Invoked, completed: p.Completed, below: NoVersion}
	if newest < 0 && a.Version == NoVersion && (!a.Complete || covered.First >= b.Start) {
		view.below = b.Start
	}
	missing := func(i, last int) bool {
		return i >= 0 && !returned[i] && covered.has(h.records[i].Offset) && (a.Complete || !h.mayBeGone(i, last, b))
	}
	for last := -1; last < len(h.records) && !missing(last-1, last); last++ {
		// The next page begins after the covered offsets, so these must not reach beyond the state that was read.
		skips := a.More && !p.Request.NewestFirst && last+1 < len(h.records) && covered.has(h.records[last+1].Offset)
		if last >= newest && !missing(last, last) && !skips && (!a.Current || h.shows(last, a.Version, b)) {
			view.add(h, last)
		}
	}
	return view
}

// describe lists the last batches of a key, for a violation.
func (k *Keys) describe(h *keyHistory) string {
	s := fmt.Sprintf("the log has %+v, and the key's last records are", k.bounds)
	for i := max(0, len(h.records)-12); i < len(h.records); i++ {
		r := &h.records[i]
		if s += " "; i > 0 && r.write == h.records[i-1].write {
			s += "+"
		}
		if s += fmt.Sprint(r.Offset); r.Tombstone {
			s += "(tombstone)"
		}
	}
	return s
}

// keyChange is the effect of a committed batch on the version of a key.
type keyChange struct{ from, to id.Offset }

// keyModel has the version of one key as its state. Its inputs are keyChanges and *keyViews.
var keyModel = porcupine.Model{
	Init: func() any { return NoVersion },
	Step: func(state, input, _ any) (bool, any) {
		if c, ok := input.(keyChange); ok {
			return state == c.from, c.to
		}
		return input.(*keyView).allows(state.(id.Offset)), state
	},
	Equal: func(a, b any) bool { return a == b },
}

// checkLinear checks that the writes, reads and conflicts of a key are linearizable.
func (k *Keys) checkLinear(key string, h *keyHistory) *Violation {
	var all []porcupine.Operation
	add := func(input any, invoked, returned time.Duration) {
		all = append(all, porcupine.Operation{Input: input, Call: int64(invoked), Return: int64(min(returned, math.MaxInt64/2))})
	}
	from := NoVersion
	for i, r := range h.records {
		if i+1 == len(h.records) || h.records[i+1].write != r.write {
			add(keyChange{from, r.Offset}, r.write.Invoked, r.write.returned)
			from = r.Offset
		}
	}
	for i := range h.views {
		add(&h.views[i], h.views[i].invoked, h.views[i].completed)
	}
	if porcupine.CheckOperations(keyModel, all) {
		return nil
	}
	return NewViolation("key-not-linearizable", "the %d operations on key %q of %v are not linearizable%s",
		len(all), key, k.partition, h.staleView())
}

// staleView describes a response that misses a write that took effect before its request, or returns "".
func (h *keyHistory) staleView() string {
	for _, v := range h.views {
		newest := v.below - 1
		if n := len(v.versions); n > 0 {
			newest = v.versions[n-1]
		}
		for _, r := range h.records {
			if r.Offset > newest && r.write.returned < v.invoked {
				return fmt.Sprintf("; offset %d was acknowledged or readable at %s, but a request from %s to %s was %s",
					r.Offset, Moment(r.write.returned), Moment(v.invoked), Moment(v.completed), v.what)
			}
		}
	}
	return ""
}
