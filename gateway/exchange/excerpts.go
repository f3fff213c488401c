package exchange

import (
	"slices"
	"sort"
	"sync"

	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

const (
	// minExcerptSource is the size below which a batch is always sent whole.
	minExcerptSource = 4 << 10
	// An excerpt must have at most 1/excerptShare of the batch's records.
	excerptShare = 4
	// unpackedBytes is roughly how much of a batch is kept decoded.
	unpackedBytes = 2 << 20
	// The cache holds at most so many bytes and batches.
	excerptCacheBytes   = 32 << 20
	excerptCacheBatches = 256
)

// Excerpts cuts batches down to the records that a worker has acquired. Workers take a batch a few
// records at a time, so it keeps recent batches decompressed and indexed. An excerpt then costs only
// a copy of its records.
type Excerpts struct {
	scanners chan *batch.Scanner // bounds concurrent decompressions

	mu     sync.Mutex
	cached []*unpacked // the most recently used last
	bytes  int
}

// unpacked holds the records of a stored batch within a span of offsets. It is immutable.
type unpacked struct {
	partition id.Partition
	crc       uint32 // of the batch; a partition that was recovered can reuse offsets
	span      queues.Span
	records   []unpackedRecord
	fields    []byte
}

// unpackedRecord locates batch.RawRecord.Fields in unpacked.fields.
type unpackedRecord struct {
	offset     id.Offset
	timestamp  id.Timestamp
	start, end int32
}

func (u *unpacked) size() int {
	const recordBytes = 24
	return cap(u.fields) + recordBytes*cap(u.records)
}

func newExcerpts(decompressions int) *Excerpts {
	e := &Excerpts{scanners: make(chan *batch.Scanner, decompressions)}
	for range decompressions {
		e.scanners <- new(batch.Scanner)
	}
	return e
}

// Cut returns batches with a record for every acquired offset. A batch of which only a small part is
// acquired is replaced by an uncompressed one with that part. It may decompress, so a completion must
// not call it.
func (e *Excerpts) Cut(p id.Partition, batches [][]byte, acquired []queues.Acquired) [][]byte {
	result := make([][]byte, 0, len(batches))
	for _, b := range batches {
		h, err := batch.ParseHeader(b)
		if err != nil {
			result = append(result, b) // the client reports it
			continue
		}
		for len(acquired) > 0 && acquired[0].Next <= h.BaseOffset {
			acquired = acquired[1:]
		}
		var wanted []queues.Span
		for i := 0; i < len(acquired) && acquired[i].First < h.NextOffset(); i++ {
			s := acquired[i].Span
			wanted = append(wanted, queues.Span{First: max(s.First, h.BaseOffset), Next: min(s.Next, h.NextOffset())})
		}
		switch n := countOffsets(wanted); {
		case n == 0:
		case len(b) < minExcerptSource || n*excerptShare > int(h.Records):
			result = append(result, b)
		default:
			result = append(result, e.excerpt(p, b, h, wanted))
		}
	}
	return result
}

// excerpt returns a batch with the wanted records, or b if that is no gain.
func (e *Excerpts) excerpt(p id.Partition, b []byte, h batch.Header, wanted []queues.Span) []byte {
	all := queues.Span{First: wanted[0].First, Next: wanted[len(wanted)-1].Next}
	u := e.lookUp(p, h.CRC, all)
	if u == nil {
		if u = e.unpack(p, b, &h, all); u == nil {
			return b
		}
	}
	var packer batch.Packer
	h.Attributes &^= int16(h.Codec()) // the codec is the lowest bits
	packer.Begin(all.First, &h)
	size := 0
	for _, s := range wanted {
		i := sort.Search(len(u.records), func(i int) bool { return u.records[i].offset >= s.First })
		for ; i < len(u.records) && u.records[i].offset < s.Next; i++ {
			r := &u.records[i]
			if size += int(r.end - r.start); size >= len(b) {
				return b // it is well compressed
			}
			packer.Add(&batch.RawRecord{Offset: r.offset, Timestamp: r.timestamp, Fields: u.fields[r.start:r.end]})
		}
	}
	if packer.Empty() {
		return b
	}
	packed, _ := packer.Finish() // only compression can fail
	return packed
}

func (e *Excerpts) lookUp(p id.Partition, crc uint32, wanted queues.Span) *unpacked {
	e.mu.Lock()
	defer e.mu.Unlock()
	for i, u := range slices.Backward(e.cached) {
		if u.crc == crc && u.partition == p && u.span.First <= wanted.First && wanted.Next <= u.span.Next {
			e.cached = append(slices.Delete(e.cached, i, i+1), u)
			return u
		}
	}
	return nil
}

// unpack decodes and caches the part of a batch around the wanted offsets. It returns nil if they are
// too far apart, or the batch is malformed.
func (e *Excerpts) unpack(p id.Partition, b []byte, h *batch.Header, wanted queues.Span) *unpacked {
	scanner := <-e.scanners
	defer func() { e.scanners <- scanner }()
	if u := e.lookUp(p, h.CRC, wanted); u != nil { // another request was faster
		return u
	}
	u := &unpacked{
		partition: p, crc: h.CRC, span: queues.Span{First: h.BaseOffset, Next: h.NextOffset()},
		records: make([]unpackedRecord, 0, min(h.Records, 4096)), fields: make([]byte, 0, min(len(b), unpackedBytes)),
	}
	err := scanner.Scan(b, func(r batch.RawRecord) bool {
		switch size := len(u.fields) + len(r.Fields) + 24*len(u.records); {
		case size <= unpackedBytes:
		case r.Offset <= wanted.First:
			u.span.First, u.records, u.fields = r.Offset, u.records[:0], u.fields[:0]
		case r.Offset >= wanted.Next || size > 2*unpackedBytes:
			u.span.Next = r.Offset
			return false
		}
		start := int32(len(u.fields))
		u.fields = append(u.fields, r.Fields...)
		u.records = append(u.records, unpackedRecord{r.Offset, r.Timestamp, start, int32(len(u.fields))})
		return true
	})
	if err != nil || u.span.Next < wanted.Next {
		return nil
	}
	e.keep(u)
	return u
}

func (e *Excerpts) keep(u *unpacked) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.cached, e.bytes = append(e.cached, u), e.bytes+u.size()
	for e.bytes > excerptCacheBytes || len(e.cached) > excerptCacheBatches {
		e.bytes -= e.cached[0].size()
		e.cached = slices.Delete(e.cached, 0, 1)
	}
}
