package replica

import (
	"cmp"
	"errors"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// logPoint describes a log at one index. The zero value describes nothing.
type logPoint struct {
	index       id.Index
	term        id.Term // 0 if the log ends before index
	fingerprint uint64  // 0 if it is unknown
}

// contradicts reports whether two points at the same index cannot belong to the same log.
func (p logPoint) contradicts(q logPoint) bool {
	return p.term != q.term || p.fingerprint != q.fingerprint && p.fingerprint != 0 && q.fingerprint != 0
}

// maxFingerprintReads bounds the entries that are read for one fingerprint. All but one are Raft's own.
const maxFingerprintReads = 64

// logPoints describes a replica's log at any index.
type logPoints struct {
	*replicaState
	trimming *trimming // read only
}

// termAt returns the term at an index, or 0 beyond the log's end. ok is false if it is no longer known.
func (l logPoints) termAt(i id.Index) (term id.Term, ok bool) {
	switch term, err := l.log.term(i); {
	case err == nil || i > l.log.last:
		return term, true
	case i == l.applied.index: // the base checkpoint is damaged
		return l.applied.term, true
	}
	p, ok := historyPoint(historyOf(l.trimming.base), i)
	return p.term, ok
}

// pointAt describes the log at an index. It returns the zero point if the term is no longer known. After
// an error of the log, the point lacks only its fingerprint.
func (l logPoints) pointAt(i id.Index) (logPoint, error) {
	term, ok := l.termAt(i)
	if !ok {
		return logPoint{}, nil
	}
	if i > l.log.last {
		return logPoint{index: i}, nil
	}
	if point, ok := l.log.points.point(i); ok {
		return point, nil
	}
	sum, _, err := l.fingerprintAt(i)
	if errors.Is(err, partitions.ErrOffsetOutOfRange) { // a trim is in progress
		err = nil
	}
	return logPoint{i, term, sum}, err
}

// fingerprintAt returns History.Fingerprint and Since at an index that is not beyond the log's end. It reads
// the disk only if neither the applied state nor the tail covers that index.
func (l logPoints) fingerprintAt(index id.Index) (sum uint64, since id.Index, err error) {
	var h partitions.History
	var later []partitions.Entry
	for i := index; len(later) < maxFingerprintReads; i-- {
		if i <= l.applied.index && l.applied.history.Covers(i) {
			h = l.applied.history
			break
		}
		if i < l.log.first {
			if base := historyOf(l.trimming.base); base.Covers(i) {
				h = base
			}
			break
		}
		e, err := l.log.entry(i)
		if err != nil {
			return 0, 0, err
		}
		if later = append(later, e); startsFingerprint(e) {
			break
		}
	}
	for _, e := range slices.Backward(later) {
		stepHistory(&h, e)
	}
	return h.Fingerprint, cmp.Or(h.Since, index), nil
}

// entry returns an entry between first and last.
func (l *raftLog) entry(i id.Index) (partitions.Entry, error) {
	if i >= l.tail.first {
		return fromRaft(l.tail.items[i-l.tail.first].raft), nil
	}
	if e, ok := l.points.entry(i); ok {
		return e, nil
	}
	entries, err := l.disk.Entries(i, i+1, 1)
	if err != nil {
		return partitions.Entry{}, err
	}
	return entries[0], nil
}
