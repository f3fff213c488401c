package format

import (
	"bytes"
	"encoding/binary"

	"troupe/partitions"
	"troupe/partitions/id"
)

// AppendEntry appends to dst the bytes of one entry in a segment file: the length prefix, then the
// frame. They match what tidwall writes, for callers that build segments without it.
func AppendEntry(dst []byte, owner id.Replica, e partitions.Entry, synced id.Index) []byte {
	dst = binary.AppendUvarint(dst, uint64(FrameOverhead+len(e.Payload)))
	return AppendFrame(dst, owner, e, synced)
}

const (
	// MinEntryBytes is the size of the smallest entry: a length of one byte and a frame without payload.
	MinEntryBytes = 1 + FrameOverhead
	// resyncFactor bounds the bytes checksummed while resynchronising, in multiples of the segment: a payload full of
	// magics must not turn the opening of a torn log into hours.
	resyncFactor = 16
)

// Walker reads the entries of one segment, or of a part of it that begins with an entry.
type Walker struct {
	Owner  id.Replica
	Bytes  []byte
	At     int      // position of the next entry
	Expect id.Index // the index it must have
	budget int      // bytes that resynchronising may still checksum
}

// WalkStep is a byte range that a walker has read: a valid frame or, if bad is set, corrupt bytes.
type WalkStep struct {
	At, End int
	Index   id.Index // of the frame; if bad, of the first missing entry
	Bad     bool
	Frame   Frame
}

// NewWalker returns a walker over b, which begins with the entry first.
func NewWalker(owner id.Replica, b []byte, first id.Index) Walker {
	return Walker{Owner: owner, Bytes: b, Expect: first, budget: resyncFactor * len(b)}
}

// Next returns the next step; ok is false at the end. After a bad step comes a frame with a higher index, or the end. The
// only error is partitions.ErrNewer.
func (w *Walker) Next() (s WalkStep, ok bool, err error) {
	if w.At == len(w.Bytes) {
		return WalkStep{}, false, nil
	}
	s = WalkStep{At: w.At, Index: w.Expect}
	size, n := binary.Uvarint(w.Bytes[w.At:])
	if n > 0 && size <= uint64(len(w.Bytes)-w.At-n) {
		s.End = w.At + n + int(size)
		s.Frame, err = parseFrame(w.Bytes[w.At+n:s.End], w.Owner)
		if err == nil && s.Frame.Entry.Index == w.Expect {
			w.At, w.Expect = s.End, w.Expect+1
			return s, true, nil
		}
		if err != nil && err != errFrame {
			return WalkStep{}, false, err
		}
	}
	s.Bad, s.Frame = true, Frame{}
	if err = w.resync(); err != nil {
		return WalkStep{}, false, err
	}
	s.End = w.At
	return s, true, nil
}

// resync moves to the next entry that verifies and could belong here, or to the end.
func (w *Walker) resync() error {
	from := w.At
	for search := from; ; {
		hit := bytes.Index(w.Bytes[search:], frameMagic[:])
		if hit < 0 {
			w.At = len(w.Bytes)
			return nil
		}
		magic := search + hit
		// The length before the magic takes 1 to 5 bytes. Only the checksum shows how many.
		for start := magic - 1; start > from && start >= magic-5; start-- {
			index, ok, err := w.entryAt(start, magic)
			if err != nil {
				return err
			}
			if ok && index > w.Expect && uint64(index-w.Expect) <= uint64((start-from)/MinEntryBytes) {
				w.At, w.Expect = start, index
				return nil
			}
		}
		search = magic + 1
	}
}

// entryAt returns the index of the entry whose length is at start and whose frame is at magic, if
// it verifies.
func (w *Walker) entryAt(start, magic int) (index id.Index, ok bool, err error) {
	size, n := binary.Uvarint(w.Bytes[start:magic])
	if n != magic-start || size < FrameOverhead || size > uint64(len(w.Bytes)-magic) || w.budget < int(size) {
		return 0, false, nil
	}
	w.budget -= int(size)
	f, err := parseFrame(w.Bytes[magic:magic+int(size)], w.Owner)
	switch err {
	case nil:
		return f.Entry.Index, true, nil
	case errFrame:
		return 0, false, nil
	}
	return 0, false, err
}

// EntryBytes returns the size in a segment of an entry whose frame has n bytes.
func EntryBytes(n int) int64 {
	var length [binary.MaxVarintLen64]byte
	return int64(binary.PutUvarint(length[:], uint64(n)) + n)
}
