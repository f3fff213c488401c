package tier

import (
	"fmt"
	"io"
	"sort"

	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// PartID identifies a Part. Parts never change.
type PartID struct {
	Partition id.Partition
	Name      Name
	Number    int // of a chunk, from 0; or manifestPart or indexPart
}

const (
	manifestPart = -2
	indexPart    = -1
)

// Part is the unit of downloads and of the cache, verified and decoded: a manifest, the index of a
// segment, or a chunk of a segment. A chunk is a run of whole blocks.
type Part struct {
	ID   PartID
	Size int // about how much memory it takes

	manifest *Manifest
	index    *compaction.Index
	chunks   []chunkStart // with index: those of all chunks, and then the footer's
	batches  [][]byte
	buffer   Buffer // of batches; nil if it is left to the garbage collector
}

// Buffer is reusable memory that counts references, like partitions.Buffer.
type Buffer interface {
	Bytes() []byte
	Retain()
	Release()
}

// Retain adds a reference to the part's memory. The caller must hold one.
func (p *Part) Retain() {
	if p.buffer != nil {
		p.buffer.Retain()
	}
}

// Release drops a reference to the part's memory, which is reused after the last one. It is optional:
// the garbage collector frees a part that is never released.
func (p *Part) Release() {
	if p.buffer != nil {
		p.buffer.Release()
	}
}

type chunkStart struct {
	block    int
	position int64
}

// ManifestPart returns the part for a manifest that is already in memory.
func ManifestPart(m *Manifest) *Part {
	id := PartID{m.Partition, m.Name, manifestPart}
	return &Part{ID: id, Size: int(manifestSize(int64(len(m.Segments)))), manifest: m}
}

// IsManifest reports whether the part is a manifest.
func (p PartID) IsManifest() bool { return p.Number == manifestPart }

// IsChunk reports whether the part holds batches.
func (p PartID) IsChunk() bool { return p.Number >= 0 }

// chunkOf returns the chunk that holds a block of an index part.
func (p *Part) chunkOf(block int) int {
	return sort.Search(len(p.chunks), func(i int) bool { return p.chunks[i].block > block }) - 1
}

// Miss is the error of a read that needs a part which is not in the cache. It describes the download.
type Miss struct {
	ID       PartID
	Location Location

	state      State
	chunkBytes int
	segment    *Segment // unless the part is a manifest
	index      *Part    // if the part is a chunk
}

// Error names the object.
func (m *Miss) Error() string { return "tier: " + m.Location.URL(m.Key()) + " is not downloaded yet" }

// Key returns the object that holds the part.
func (m *Miss) Key() string {
	if m.ID.IsManifest() {
		return m.Location.ManifestKey(m.ID.Name)
	}
	return m.Location.SegmentKey(m.ID.Name)
}

// Range returns where the part is in its object.
func (m *Miss) Range() (offset int64, size int) {
	switch n := m.ID.Number; n {
	case manifestPart:
		return 0, int(m.state.ManifestSize)
	case indexPart:
		return m.segment.Size - int64(m.segment.FooterSize), int(m.segment.FooterSize)
	default:
		chunks := m.index.chunks
		return chunks[n].position, int(chunks[n+1].position - chunks[n].position)
	}
}

// Weight returns for how many chunks of the usual size the part counts. A large batch makes it more than 1.
func (m *Miss) Weight() int {
	_, size := m.Range()
	return max((size+m.chunkBytes-1)/m.chunkBytes, 1)
}

// Following returns the chunk that directly follows this one in its object, or nil.
func (m *Miss) Following() *Miss {
	if m.index == nil || m.ID.Number+2 == len(m.index.chunks) {
		return nil
	}
	next := *m
	next.ID.Number++
	return &next
}

// Decode verifies the bytes of Range, and returns the part, which keeps them. The error names the
// object, and unwraps to ErrCorrupt. If buffer is not nil, it holds b, and the part takes over the
// caller's reference.
func (m *Miss) Decode(b []byte, buffer Buffer) (*Part, error) {
	p, err := m.decode(b)
	if err != nil {
		return nil, fmt.Errorf("the store returned wrong bytes for %s (%v): %w", m.Location.URL(m.Key()), err, ErrCorrupt)
	}
	p.buffer = buffer
	return p, nil
}

func (m *Miss) decode(b []byte) (*Part, error) {
	switch n := m.ID.Number; n {
	case manifestPart:
		manifest, state, err := ParseManifest(b)
		if err != nil {
			return nil, err
		}
		if state != m.state || manifest.Partition != m.ID.Partition {
			return nil, fmt.Errorf("it is the manifest of another upload, which ends at offset %d", state.End)
		}
		return ManifestPart(manifest), nil
	case indexPart:
		offset, _ := m.Range()
		index, err := compaction.ReadIndex(objectTail{offset, b}, m.segment.Segment)
		if err != nil {
			return nil, err
		}
		return &Part{ID: m.ID, Size: 2 * len(b), index: index, chunks: splitChunks(index, m.chunkBytes)}, nil
	default:
		const sliceSize = 24
		batches, err := m.index.index.Parse(m.index.chunks[n].block, m.index.chunks[n+1].block, b)
		return &Part{ID: m.ID, Size: cap(b) + sliceSize*cap(batches), batches: batches}, err
	}
}

// splitChunks groups blocks into chunks of at most maxBytes, or of one larger block.
func splitChunks(x *compaction.Index, maxBytes int) []chunkStart {
	chunks, position := []chunkStart{{}}, int64(0)
	for i, b := range x.Blocks {
		if i > 0 && position+int64(b.Size)-chunks[len(chunks)-1].position > int64(maxBytes) {
			chunks = append(chunks, chunkStart{i, position})
		}
		position += int64(b.Size)
	}
	return append(chunks, chunkStart{len(x.Blocks), position})
}

// objectTail is the end of an object, from offset on.
type objectTail struct {
	offset int64
	bytes  []byte
}

func (t objectTail) ReadAt(b []byte, at int64) (n int, err error) {
	if at -= t.offset; 0 <= at && at <= int64(len(t.bytes)) {
		n = copy(b, t.bytes[at:])
	}
	if n < len(b) {
		err = io.EOF
	}
	return n, err
}
