package format

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
)

// SegmentBytes is a segment file in memory: its first index, from the file name, and its content.
type SegmentBytes struct {
	First id.Index
	Bytes []byte
}

// Known is what a replica's other files record about its log.
type Known struct {
	// Durable is the highest index known durable: the newest slot's, or the newest checkpoint's index if that is higher.
	Durable id.Index
	// Commit is the highest index known committed, from the same sources.
	Commit id.Index
	// Poisoned is set if a write or fsync of this log failed. Nothing above the durable index is
	// then accepted, even if it verifies: the kernel may have marked a page clean without writing
	// it.
	Poisoned bool
}

// Verdict is the result of Survey.
type Verdict struct {
	// Durable is the highest index known to have been durable.
	Durable id.Index
	// Last is the last accepted index. Without damage it is at or above Durable.
	Last id.Index
	// Segment and At locate the end of the log. The rest of that segment, and all later segments,
	// must be truncated. If there is damage, nothing may be changed.
	Segment, At int
	// Torn is the number of bytes to truncate.
	Torn int64
	// Terms lists the first index of each term within the segments surveyed.
	Terms []partitions.TermStart
	// Damage is set if bytes that were durable are missing or do not verify.
	Damage *partitions.Damage
}

// Survey decides which entries of a log to accept after a crash. segments are the log's last
// segments, in order, starting with one that begins at or below the durable index + 1. Logs that do
// not keep their segments in files call it too, so that they decide alike.
//
// The durable index is the highest of known.Durable and the synced fields of all valid frames,
// including those after corrupt bytes.
//
// If the first bad frame is above the durable index, it is a torn write, which was never
// acknowledged. The log is truncated there even if valid frames follow, because unsynced pages
// reach the disk in any order.
//
// A bad frame at or below the durable index, or a log that ends below it, is damage. The damage is
// a hole if all missing entries are known to be committed, have a known term, and are followed by
// valid frames up to the durable index and to the last segment. Otherwise it is amnesia: a segment
// is fsynced before the next one is created, even if no slot records that yet.
//
// One case is undecidable: damage to the last group commit reads as a torn write if neither its
// slot write nor a later frame reached the disk.
//
// The only error is partitions.ErrNewer.
func Survey(owner id.Replica, segments []SegmentBytes, known Known) (Verdict, error) {
	var walked Surveyor
	for _, s := range segments {
		if err := walked.Add(owner, s, nil); err != nil {
			return Verdict{}, err
		}
	}
	v, _ := walked.Decide(known)
	if v.Damage != nil {
		return v, nil
	}
	if known.Poisoned && v.Last > v.Durable {
		v.cutAfter(owner, segments, v.Durable)
	}
	v.Torn = walked.BytesAfter(v)
	return v, nil
}

// Decide computes Survey's verdict, except for Torn, from the walked segments. It also returns the
// accepted runs.
func (w *Surveyor) Decide(known Known) (v Verdict, accepted []Run) {
	v = Verdict{Durable: max(known.Durable, w.synced)}
	v.accept(w.Runs[0])
	accepted = w.Runs[:1]
	for _, r := range w.Runs[1:] {
		if v.Last >= v.Durable {
			break
		}
		kind := partitions.DamageAmnesia
		if r.First > v.Last && r.First-1 <= known.Commit && v.lastTerm() != 0 && v.lastTerm() == r.terms[0].Term {
			kind = partitions.DamageHole
		}
		v.damage(kind, w.Firsts[v.Segment], fmt.Sprintf("entries %d to %d (exclusive) are corrupt; this is not a torn write, "+
			"because the log was fsynced up to entry %d",
			v.Last+1, r.First, v.Durable))
		if r.First <= v.Last {
			break // a segment repeats indices, so nothing after it can be placed
		}
		v.accept(r)
		accepted = w.Runs[:len(accepted)+1]
	}
	if v.Last < v.Durable {
		v.damage(partitions.DamageAmnesia, w.Firsts[v.Segment],
			fmt.Sprintf("the log ends at entry %d, although it was fsynced up to entry %d", v.Last, v.Durable))
	}
	if last := w.Firsts[len(w.Firsts)-1]; v.Damage != nil && v.Last+1 < last {
		v.damage(partitions.DamageAmnesia, w.Firsts[v.Segment],
			fmt.Sprintf("the log is damaged and ends at entry %d, although a segment starts at entry %d", v.Last, last))
	}
	return v, accepted
}

// BytesAfter counts the bytes after the end of the log according to v.
func (w *Surveyor) BytesAfter(v Verdict) int64 {
	torn := w.sizes[v.Segment] - int64(v.At)
	for _, size := range w.sizes[v.Segment+1:] {
		torn += size
	}
	return torn
}

// accept extends the verdict by a run.
func (v *Verdict) accept(r Run) {
	v.Last, v.Segment, v.At = r.Last, r.Segment, r.End
	for _, t := range r.terms {
		if t.Term != v.lastTerm() {
			v.Terms = append(v.Terms, t)
		}
	}
}

// lastTerm returns the term of the last accepted entry, or 0 if there is none.
func (v *Verdict) lastTerm() id.Term {
	if len(v.Terms) == 0 {
		return 0
	}
	return v.Terms[len(v.Terms)-1].Term
}

// damage records damage right after the entries accepted so far, in the segment that starts at
// first. The verdict keeps the first position and the worst kind.
func (v *Verdict) damage(kind partitions.DamageKind, first id.Index, reason string) {
	if v.Damage == nil {
		v.Damage = &partitions.Damage{
			Kind: kind, File: SegmentName(first), At: int64(v.At), Index: v.Last + 1, Reason: reason,
		}
	}
	if kind == partitions.DamageAmnesia && v.Damage.Kind != kind {
		v.Damage.Kind, v.Damage.Reason = kind, reason
	}
}

// cutAfter moves the end of the log back to just after index, which must be an accepted entry.
func (v *Verdict) cutAfter(owner id.Replica, segments []SegmentBytes, index id.Index) {
	v.Last, v.Segment, v.At = index, 0, 0
	for i, s := range segments {
		if i > 0 && s.First > index {
			break
		}
		v.Segment, v.At = i, 0
		w := NewWalker(owner, s.Bytes, s.First)
		for w.Expect <= index {
			st, ok, _ := w.Next() // verified before: neither bad nor newer
			if !ok {
				break
			}
			v.At = st.End
		}
	}
	for len(v.Terms) > 0 && v.Terms[len(v.Terms)-1].Index > index {
		v.Terms = v.Terms[:len(v.Terms)-1]
	}
}

// Run is a sequence of consecutive frames that verify, with nothing else between them.
type Run struct {
	First, Last  id.Index // last = first - 1: empty; only the first run of a survey may be
	terms        []partitions.TermStart
	Segment, End int // where it ends
}

// Surveyor walks one segment at a time, so that the whole log need not be in memory.
//
// Invariant: after the first segment there is a run, and only the first run may be empty.
type Surveyor struct {
	Firsts []id.Index // of the segments walked, and their sizes
	sizes  []int64
	Runs   []Run
	synced id.Index // the highest synced of all valid frames
	broken bool     // corrupt bytes or missing entries precede the next frame
}

// Add walks the next segment. If visit is not nil, it is called for each step after that was added
// to the runs.
func (w *Surveyor) Add(owner id.Replica, s SegmentBytes, visit func(WalkStep)) error {
	i := len(w.Firsts)
	w.Firsts, w.sizes = append(w.Firsts, s.First), append(w.sizes, int64(len(s.Bytes)))
	if i == 0 {
		w.Runs = []Run{{First: s.First, Last: s.First - 1}}
	}
	if r := &w.Runs[len(w.Runs)-1]; i > 0 && s.First != r.Last+1 {
		w.broken = true
	} else if !w.broken {
		r.Segment, r.End = i, 0
	}
	walker := NewWalker(owner, s.Bytes, s.First)
	for {
		st, ok, err := walker.Next()
		if err != nil {
			return fmt.Errorf("segment %s at byte %d: %w", SegmentName(s.First), walker.At, err)
		}
		if !ok {
			return nil
		}
		if st.Bad {
			w.broken = true
		} else {
			w.take(st, i)
		}
		if visit != nil {
			visit(st)
		}
	}
}

// take adds a frame that verifies to the runs.
func (w *Surveyor) take(st WalkStep, segment int) {
	if w.broken {
		w.Runs = append(w.Runs, Run{First: st.Index})
		w.broken = false
	}
	w.Runs[len(w.Runs)-1].add(st, segment)
	w.synced = max(w.synced, st.Frame.Synced)
}

func (r *Run) add(st WalkStep, segment int) {
	r.Last, r.Segment, r.End = st.Index, segment, st.End
	if n := len(r.terms); n == 0 || r.terms[n-1].Term != st.Frame.Entry.Term {
		r.terms = append(r.terms, partitions.TermStart{Index: st.Index, Term: st.Frame.Entry.Term})
	}
}

// MissingEntries describes a range of lost entries.
func MissingEntries(from, to id.Index) string {
	if from == to {
		return fmt.Sprintf("entry %d is corrupt or missing", from)
	}
	return fmt.Sprintf("entries %d to %d are corrupt or missing", from, to)
}
