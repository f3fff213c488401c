package wal

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"troupe/partitions"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// A start must not take longer because a log is long. So a log with a usable terms file is opened
// without touching the closed segments that its newest checkpoint covers. Their names come from the
// directory, their sizes from the index file, and their terms from the terms file. A missing one
// shows as a difference between the names and the index. Other damage is left to reads and the
// scrub, and is a hole: those entries are committed and have known terms.

// derivedFiles is what the terms file and the index file of a log say.
type derivedFiles struct {
	terms                  termStarts    // up to the newest checkpoint; nil if the file is not usable
	records                []indexRecord // in the order of the file
	termsBytes, indexBytes int64
	// latest has the last record of each segment in opening.firsts, or nil. Without terms, all are nil.
	latest []*indexRecord
}

func (o *opening) readDerived() {
	d := &o.derived
	d.terms, d.termsBytes = readTerms(o.directory, o.owner, o.firsts[0], o.newest)
	d.records, d.indexBytes = readIndex(o.directory, o.owner)
	d.latest = make([]*indexRecord, len(o.firsts))
	if d.terms == nil {
		return
	}
	for k := range d.records {
		if i, ok := slices.BinarySearch(o.firsts, d.records[k].first); ok {
			d.latest[i] = &d.records[k]
		}
	}
}

// quick reports whether old files are checked only by name. A process reopens a log after a failure
// or damage, and then checks more.
func (o *opening) quick() bool { return o.derived.terms != nil && o.firstOpen }

// recorded reports whether the index file describes closed segment i.
func (o *opening) recorded(i int, terms termStarts) bool {
	r := o.derived.latest[i]
	return r != nil && r.describes(o.firsts[i], o.firsts[i+1], terms)
}

// settledBefore reports whether the survey may omit the segments before segment i.
func (o *opening) settledBefore(i int) bool {
	return o.quick() && i > 0 && o.firsts[i] <= o.newest.Index+1 && o.recorded(i-1, o.derived.terms)
}

// checkClosed finds the sizes of the segments before the surveyed ones. It returns the first damage
// that their names and sizes reveal.
func (o *opening) checkClosed(terms termStarts) (*partitions.Damage, error) {
	for i, first := range o.firsts[:o.lo] {
		r, recorded := o.derived.latest[i], o.recorded(i, terms)
		if recorded && o.quick() && i < len(o.firsts)-fsys.CheckedFiles {
			o.sizes = append(o.sizes, int64(r.size))
			continue
		}
		info, err := os.Stat(filepath.Join(o.directory, format.SegmentName(first)))
		if err != nil {
			return nil, err
		}
		o.sizes = append(o.sizes, info.Size())
		if info.Size() == 0 {
			return &partitions.Damage{
				Kind: partitions.DamageHole, File: format.SegmentName(first), Index: first,
				Reason: fmt.Sprintf("segment %s is empty, but is not the last segment", format.SegmentName(first)),
			}, nil
		}
		if r != nil && (!recorded || info.Size() != int64(r.size)) {
			if damage, err := o.verifyClosed(i); damage != nil || err != nil {
				return damage, err
			}
		}
	}
	return nil, nil
}

// verifyClosed reads a segment that differs from its record, because the record may be outdated.
func (o *opening) verifyClosed(i int) (*partitions.Damage, error) {
	s, err := fsys.ReadSegment(o.directory, o.firsts[i])
	if err != nil {
		return nil, err
	}
	repair, err := format.NewSegmentRepair(o.owner, s, o.firsts[i+1])
	if err != nil {
		return nil, err
	}
	holes := repair.Holes()
	if len(holes) == 0 {
		return nil, nil
	}
	return &partitions.Damage{
		Kind: partitions.DamageHole, File: format.SegmentName(s.First), Index: holes[0].First,
		Reason: format.MissingEntries(holes[0].First, holes[0].Last),
	}, nil
}

// indexSurveyed builds the sparse indexes of the last segment, and of the surveyed ones that the
// replica would otherwise read again to replay them.
func (o *opening) indexSurveyed(l *Log) (err error) {
	v := o.verdict
	for k, s := range o.segments[:v.Segment] {
		i := o.lo + k
		if !o.quick() || o.firsts[i+1] <= o.newest.Index+1 {
			continue
		}
		x, err := scan(o.owner, s, o.firsts[i+1])
		if err != nil {
			return err
		}
		l.setBounds(i, x.bounds)
		l.index.cache.add(l.segments[i], x)
	}
	end := o.segments[v.Segment]
	end.Bytes = end.Bytes[:v.At]
	l.segments[len(l.segments)-1].index, err = scan(o.owner, end, l.last+1)
	return err
}
