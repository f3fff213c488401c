package wal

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
// valid frames up to the durable index. Otherwise it is amnesia.
//
// One case is undecidable: damage to the last group commit reads as a torn write if neither its
// slot write nor a later frame reached the disk.
//
// The only error is partitions.ErrNewer.
func Survey(owner id.Replica, segments []SegmentBytes, known Known) (Verdict, error) {
	var walked surveyor
	for _, s := range segments {
		if err := walked.add(owner, s, nil); err != nil {
			return Verdict{}, err
		}
	}
	v, _ := walked.decide(known)
	if v.Damage != nil {
		return v, nil
	}
	if known.Poisoned && v.Last > v.Durable {
		v.cutAfter(owner, segments, v.Durable)
	}
	v.Torn = walked.bytesAfter(v)
	return v, nil
}

// decide computes Survey's verdict, except for Torn, from the walked segments. It also returns the
// accepted runs.
func (w *surveyor) decide(known Known) (v Verdict, accepted []run) {
	v = Verdict{Durable: max(known.Durable, w.synced)}
	v.accept(w.runs[0])
	accepted = w.runs[:1]
	for _, r := range w.runs[1:] {
		if v.Last >= v.Durable {
			break
		}
		kind := partitions.DamageAmnesia
		if r.first > v.Last && r.first-1 <= known.Commit && v.lastTerm() != 0 && v.lastTerm() == r.terms[0].Term {
			kind = partitions.DamageHole
		}
		v.damage(kind, w.firsts[v.Segment], fmt.Sprintf("entries %d to %d (exclusive) are corrupt; this is not a torn write, "+
			"because the log was fsynced up to entry %d",
			v.Last+1, r.first, v.Durable))
		if r.first <= v.Last {
			break // a segment repeats indices, so nothing after it can be placed
		}
		v.accept(r)
		accepted = w.runs[:len(accepted)+1]
	}
	if v.Last < v.Durable {
		v.damage(partitions.DamageAmnesia, w.firsts[v.Segment],
			fmt.Sprintf("the log ends at entry %d, although it was fsynced up to entry %d", v.Last, v.Durable))
	}
	return v, accepted
}

// bytesAfter counts the bytes after the end of the log according to v.
func (w *surveyor) bytesAfter(v Verdict) int64 {
	torn := w.sizes[v.Segment] - int64(v.At)
	for _, size := range w.sizes[v.Segment+1:] {
		torn += size
	}
	return torn
}

// accept extends the verdict by a run.
func (v *Verdict) accept(r run) {
	v.Last, v.Segment, v.At = r.last, r.segment, r.end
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
			Kind: kind, File: segmentName(first), At: int64(v.At), Index: v.Last + 1, Reason: reason,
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
		w := walk(owner, s.Bytes, s.First)
		for w.expect <= index {
			st, ok, _ := w.next() // verified before: neither bad nor newer
			if !ok {
				break
			}
			v.At = st.end
		}
	}
	for len(v.Terms) > 0 && v.Terms[len(v.Terms)-1].Index > index {
		v.Terms = v.Terms[:len(v.Terms)-1]
	}
}

// run is a sequence of consecutive frames that verify, with nothing else between them.
type run struct {
	first, last  id.Index // last = first - 1: empty; only the first run of a survey may be
	terms        []partitions.TermStart
	segment, end int // where it ends
}

// surveyor walks one segment at a time, so that the whole log need not be in memory.
//
// Invariant: after the first segment there is a run, and only the first run may be empty.
type surveyor struct {
	firsts []id.Index // of the segments walked, and their sizes
	sizes  []int64
	runs   []run
	synced id.Index // the highest synced of all valid frames
	broken bool     // corrupt bytes or missing entries precede the next frame
}

// add walks the next segment. If visit is not nil, it is called for each step after that was added
// to the runs.
func (w *surveyor) add(owner id.Replica, s SegmentBytes, visit func(step)) error {
	i := len(w.firsts)
	w.firsts, w.sizes = append(w.firsts, s.First), append(w.sizes, int64(len(s.Bytes)))
	if i == 0 {
		w.runs = []run{{first: s.First, last: s.First - 1}}
	}
	if r := &w.runs[len(w.runs)-1]; i > 0 && s.First != r.last+1 {
		w.broken = true
	} else if !w.broken {
		r.segment, r.end = i, 0
	}
	walker := walk(owner, s.Bytes, s.First)
	for {
		st, ok, err := walker.next()
		if err != nil {
			return fmt.Errorf("segment %s at byte %d: %w", segmentName(s.First), walker.at, err)
		}
		if !ok {
			return nil
		}
		if st.bad {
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
func (w *surveyor) take(st step, segment int) {
	if w.broken {
		w.runs = append(w.runs, run{first: st.index})
		w.broken = false
	}
	w.runs[len(w.runs)-1].add(st, segment)
	w.synced = max(w.synced, st.frame.Synced)
}

func (r *run) add(st step, segment int) {
	r.last, r.segment, r.end = st.index, segment, st.end
	if n := len(r.terms); n == 0 || r.terms[n-1].Term != st.frame.Entry.Term {
		r.terms = append(r.terms, partitions.TermStart{Index: st.index, Term: st.frame.Entry.Term})
	}
}

// segmentName returns tidwall's name for the segment that starts at first.
func segmentName(first id.Index) string { return fmt.Sprintf("%020d", uint64(first)) }
