package fsys

import (
	"encoding/binary"
	"math/bits"
	"sync"

	tidwall "github.com/tidwall/wal"
)

// The buffers of deferred frames have sizes that are powers of two, from 1 KiB to MaxDeferredBytes.
const (
	minDeferredBits = 10
	maxDeferredBits = 18
	// MaxDeferredBytes is how much one log may defer. Larger writes cost hardly less CPU per byte.
	MaxDeferredBytes = 1 << maxDeferredBits
)

var deferredPools [maxDeferredBits + 1]sync.Pool

// Deferred are the frames at the end of a log's last segment that its file does not have yet.
// Each is in a record of the journal, so a replay writes it if the log does not.
type Deferred struct {
	batch  tidwall.Batch // never grows beyond its capacity, which is charged to the journal
	at     int64         // the position of the first frame in the segment, and the size of the file
	frames int           // the number of frames in batch that are part of the log
	bytes  int           // their size in batch
}

// DeferredCapacity returns the size of the smallest buffer for n bytes.
func DeferredCapacity(n int) int { return 1 << max(bits.Len(uint(n-1)), minDeferredBits) }

// NewDeferred returns a pooled buffer with the frames of old. If old is nil, the first frame will be at
// the given position. capacity must be a result of DeferredCapacity.
func NewDeferred(capacity int, at int64, old *Deferred) *Deferred {
	d, _ := deferredPools[bits.Len(uint(capacity-1))].Get().(*Deferred)
	if d == nil {
		d = new(Deferred)
		batchFields(&d.batch).datas = make([]byte, 0, capacity)
	}
	d.batch.Clear()
	d.at, d.frames, d.bytes = at, 0, 0
	if old != nil {
		from, to := batchFields(&old.batch), batchFields(&d.batch)
		to.entries, to.datas = append(to.entries, from.entries...), append(to.datas, from.datas...)
		d.at, d.frames, d.bytes = old.at, old.frames, old.bytes
	}
	return d
}

// AppendTo appends the frames as a segment stores them.
func (f Frames) AppendTo(b []byte) []byte {
	rest := f.datas
	for _, e := range f.entries {
		b = append(binary.AppendUvarint(b, uint64(e.size)), rest[:e.size]...)
		rest = rest[e.size:]
	}
	return b
}

// Release returns the buffer to its pool.
func (d *Deferred) Release() { deferredPools[bits.Len(uint(d.Capacity()-1))].Put(d) }

// Capacity returns the size of the buffer.
func (d *Deferred) Capacity() int { return cap(batchFields(&d.batch).datas) }

// Size returns the size of the frames.
func (d *Deferred) Size() int { return d.bytes }

// Stage returns a batch to which further frames can be added. Readers do not see them before accept.
func (d *Deferred) Stage() tidwall.Batch { return d.batch }

// Accept makes the staged frames part of the log.
func (d *Deferred) Accept(staged *tidwall.Batch) {
	fields := batchFields(staged)
	d.batch, d.frames, d.bytes = *staged, len(fields.entries), len(fields.datas)
}

// Flush appends the frames to their segment.
func (d *Deferred) Flush(t Tail) error {
	if d.frames == 0 {
		return nil
	}
	return t.WriteBatch(&d.batch)
}

// Fill copies the frames that overlap b, which starts at position at of their segment. It returns how
// many bytes at the start of b precede them.
func (d *Deferred) Fill(b []byte, at int64) (inFile int) {
	if at+int64(len(b)) <= d.at {
		return len(b)
	}
	next := int(d.at - at) // the position in b of the next part; negative while it precedes b
	put := func(part []byte) {
		if next < len(b) && next+len(part) > 0 {
			copy(b[max(next, 0):], part[max(-next, 0):])
		}
		next += len(part)
	}
	fields := batchFields(&d.batch)
	rest := fields.datas
	for _, e := range fields.entries {
		var prefix [binary.MaxVarintLen64]byte
		put(binary.AppendUvarint(prefix[:0], uint64(e.size)))
		put(rest[:e.size])
		rest = rest[e.size:]
	}
	return int(max(d.at-at, 0))
}

// After returns the frames that staged has in addition to d's.
func (d *Deferred) After(staged *tidwall.Batch) Frames {
	fields := batchFields(staged)
	return Frames{fields.entries[d.frames:], fields.datas[d.bytes:]}
}
