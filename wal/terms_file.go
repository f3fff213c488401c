package wal

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"sync/atomic"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// The terms file lists the first entry of each term, from the start of a log up to a checkpoint, so
// that opening the log need not search its segments for them. Little endian, fixed width:
//
//	 0       4        8         9          16      24     32
//	+-------+--------+---------+----------+-------+------+-----------------+
//	| magic | crc32c | version | zero × 7 | index | term | further terms … |
//	+-------+--------+---------+----------+-------+------+-----------------+
//	                 |<------------- covered by the checksum ------------->|
//
// magic is F5 'T' 'R' 'T'. The checksum starts from the replica's id, like that of a frame. There
// is at least one term, and both indices and terms ascend.
//
// The file describes only committed entries, and is used only if it has the newest checkpoint's
// term at that checkpoint's index. Terms never decrease, so it then lacks no earlier one, however
// old it is. No operation has to invalidate it, and it is replaced at most once for each term.
const (
	termsName        = "terms"
	termsVersion     = 1
	termsHeaderBytes = 16
	termStartBytes   = 16
)

var termsMagic = [4]byte{0xF5, 'T', 'R', 'T'}

// termStarts has the first entry of each term, ascending. The last term has no end.
type termStarts []partitions.TermStart

// through returns the terms that begin at or before an entry. It shares their memory.
func (t termStarts) through(index id.Index) termStarts {
	return t[:sort.Search(len(t), func(i int) bool { return t[i].Index > index })]
}

// from returns a copy that begins with an entry, or nil if that precedes the first term.
func (t termStarts) from(index id.Index) termStarts {
	n := len(t.through(index))
	if n == 0 {
		return nil
	}
	t = slices.Clone(t[n-1:])
	t[0].Index = index
	return t
}

// last returns the newest term, or 0.
func (t termStarts) last() id.Term {
	if len(t) == 0 {
		return 0
	}
	return t[len(t)-1].Term
}

func (t termStarts) encode(owner id.Replica) []byte {
	le, b := binary.LittleEndian, make([]byte, termsHeaderBytes, termsHeaderBytes+len(t)*termStartBytes)
	copy(b, termsMagic[:])
	b[8] = termsVersion
	for _, s := range t {
		b = le.AppendUint64(le.AppendUint64(b, uint64(s.Index)), uint64(s.Term))
	}
	le.PutUint32(b[4:], format.Checksum(owner, b[8:]))
	return b
}

// parseTerms decodes a terms file. It returns nil unless that is a valid one of owner's log.
func parseTerms(b []byte, owner id.Replica) (t termStarts) {
	le := binary.LittleEndian
	if len(b) < termsHeaderBytes || (len(b)-termsHeaderBytes)%termStartBytes != 0 || [4]byte(b) != termsMagic ||
		le.Uint32(b[4:]) != format.Checksum(owner, b[8:]) || le.Uint64(b[8:]) != termsVersion {
		return nil
	}
	var previous partitions.TermStart
	for b = b[termsHeaderBytes:]; len(b) > 0; b = b[termStartBytes:] {
		s := partitions.TermStart{Index: id.Index(le.Uint64(b)), Term: id.Term(le.Uint64(b[8:]))}
		if s.Index <= previous.Index || s.Term <= previous.Term {
			return nil
		}
		t, previous = append(t, s), s
	}
	return t
}

// readTerms returns the terms from a log's first entry to its newest checkpoint, or nil if the
// file does not have them. It also returns the file's size.
func readTerms(directory string, owner id.Replica, first id.Index, newest *partitions.Checkpoint) (termStarts, int64) {
	b, _ := os.ReadFile(filepath.Join(directory, termsName)) // after an error, the segments are searched
	index, term := checkpointPosition(newest)
	t := parseTerms(b, owner).from(first).through(index)
	if len(t) == 0 || t.last() != term {
		t = nil
	}
	return t, int64(len(b))
}

// termsFile is what a Log needs to write its terms file. Except for bytes, it is guarded by
// Log.writing.
type termsFile struct {
	// starts has the term of every entry in the log. What it says of other indices is obsolete.
	starts termStarts
	stored id.Term // the last term in the file; 0 if the file is not usable
	bytes  atomic.Int64
}

// appended records the term of the log's new last entry, which may have replaced others.
func (f *termsFile) appended(index id.Index, term id.Term) {
	if n := len(f.starts); n > 0 && f.starts[n-1].Index >= index {
		f.starts = f.starts.through(index - 1)
	}
	if f.starts.last() != term {
		f.starts = append(f.starts, partitions.TermStart{Index: index, Term: term})
	}
}

// storeTerms brings the terms file up to a checkpoint's index. A log of one segment needs none. The
// caller holds l.writing.
//
// The old file and the new one are both safe, so a failure does not affect the log, and the
// directory needs no fsync of its own.
func (l *Log) storeTerms(checkpoint id.Index) {
	f := &l.termsFile
	f.starts = f.starts.from(l.segments[0].first)
	terms := f.starts.through(checkpoint)
	if terms.last() <= f.stored || len(l.segments) == 1 || !l.level.reached(SteadyStateLevel) || l.writable() != nil {
		return
	}
	path, b := filepath.Join(l.directory, termsName), terms.encode(l.owner)
	if fsys.WriteNewFile(l.sys, path+fsys.NewSuffix, b) != nil || l.sys.Rename(path+fsys.NewSuffix, path) != nil {
		_ = os.Remove(path + fsys.NewSuffix) // what stays is removed by the next opening
		return
	}
	f.stored = terms.last()
	f.bytes.Store(int64(len(b)))
}
