package excerpt

import (
	"iter"
	"slices"
	"sort"

	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

const (
	// minSourceBytes is the size below which a batch is always sent whole.
	minSourceBytes = 4 << 10
	// An excerpt must have at most 1/maxShare of the batch's records.
	maxShare = 4
	// unpackedBytes is roughly how much of a batch is kept decoded.
	unpackedBytes = 2 << 20
	// maxCached bounds the batches in a Cache, which are searched linearly.
	maxCached = 256
	// recordBytes is the size of an unpackedRecord.
	recordBytes = 24
)

// Cache creates excerpts. It is not safe for concurrent use.
type Cache struct {
	scanner  batch.Scanner
	cached   []*unpacked // the most recently used last
	bytes    int         // of cached; above maxBytes only for a single batch
	maxBytes int
}

// NewCache returns a cache of about the given size.
func NewCache(maxBytes int) *Cache { return &Cache{maxBytes: maxBytes} }

// unpacked holds the records of a stored batch within a span of offsets. It is immutable.
type unpacked struct {
	partition id.Partition
	header    batch.Header // with its checksum and base offset: a recovered partition can reuse offsets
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
	return cap(u.fields) + recordBytes*cap(u.records)
}

// selection is a batch and the acquired records in it.
type selection struct {
	batch    []byte
	header   batch.Header
	acquired []queues.Acquired // the first and the last may reach beyond the batch
	small    bool              // they are so few that an excerpt is worthwhile
}

func (s *selection) span(i int) queues.Span {
	return queues.Span{First: max(s.acquired[i].First, s.header.BaseOffset), Next: min(s.acquired[i].Next, s.header.NextOffset())}
}

// selections yields the batches that have acquired records, and those that cannot be parsed.
func selections(batches [][]byte, acquired []queues.Acquired) iter.Seq[selection] {
	return func(yield func(selection) bool) {
		for _, b := range batches {
			h, err := batch.ParseHeader(b)
			s, records := selection{batch: b, header: h}, 0
			for err == nil && len(acquired) > 0 && acquired[0].Next <= h.BaseOffset {
				acquired = acquired[1:]
			}
			for i := 0; err == nil && i < len(acquired) && acquired[i].First < h.NextOffset(); i++ {
				s.acquired = acquired[:i+1]
				records += s.span(i).Len()
			}
			s.small = records > 0 && len(b) >= minSourceBytes && records*maxShare <= int(h.Records)
			if (records > 0 || err != nil) && !yield(s) {
				return
			}
		}
	}
}

// Worthwhile reports whether Cut would try to make an excerpt. It reads only the batches' headers.
func Worthwhile(batches [][]byte, acquired []queues.Acquired) bool {
	for s := range selections(batches, acquired) {
		if s.small {
			return true
		}
	}
	return false
}

// Cut returns batches with a record for every acquired offset. A batch of which only a small part is
// acquired is replaced by an excerpt. It may decompress.
func (c *Cache) Cut(p id.Partition, batches [][]byte, acquired []queues.Acquired) [][]byte {
	result := make([][]byte, 0, len(batches))
	for s := range selections(batches, acquired) {
		if s.small {
			s.batch = c.excerpt(p, &s)
		}
		result = append(result, s.batch)
	}
	return result
}

// excerpt returns a batch with the acquired records, or the whole batch if that would not be
// smaller.
func (c *Cache) excerpt(p id.Partition, from *selection) []byte {
	b, h := from.batch, from.header
	all := queues.Span{First: from.span(0).First, Next: from.span(len(from.acquired) - 1).Next}
	u := c.lookUp(p, &h, all)
	if u == nil {
		u = c.unpack(p, b, &h, all)
		if u == nil {
			return b
		}
	}
	var packer batch.Packer
	h.Attributes &^= int16(h.Codec()) // the codec is the lowest bits
	packer.Begin(all.First, &h)
	size := 0
	for n := range from.acquired {
		s := from.span(n)
		i := sort.Search(len(u.records), func(i int) bool { return u.records[i].offset >= s.First })
		for ; i < len(u.records) && u.records[i].offset < s.Next; i++ {
			r := &u.records[i]
			size += int(r.end - r.start)
			if size >= len(b) {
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

func (c *Cache) lookUp(p id.Partition, h *batch.Header, wanted queues.Span) *unpacked {
	for i, u := range slices.Backward(c.cached) {
		if u.header.CRC == h.CRC && u.header.BaseOffset == h.BaseOffset && u.partition == p &&
			u.span.First <= wanted.First && wanted.Next <= u.span.Next {
			c.cached = append(slices.Delete(c.cached, i, i+1), u)
			return u
		}
	}
	return nil
}

// unpack decodes and caches the part of a batch around the wanted offsets. It returns nil if they are
// too far apart, or the batch is malformed.
func (c *Cache) unpack(p id.Partition, b []byte, h *batch.Header, wanted queues.Span) *unpacked {
	u := &unpacked{
		partition: p, header: *h, span: queues.Span{First: h.BaseOffset, Next: h.NextOffset()},
		records: make([]unpackedRecord, 0, min(h.Records, 4096)), fields: make([]byte, 0, min(len(b), unpackedBytes)),
	}
	err := c.scanner.Scan(b, func(r batch.RawRecord) bool {
		switch size := len(u.fields) + len(r.Fields) + recordBytes*len(u.records); {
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
	c.keep(u)
	return u
}

func (c *Cache) keep(u *unpacked) {
	c.cached, c.bytes = append(c.cached, u), c.bytes+u.size()
	for c.bytes > c.maxBytes && len(c.cached) > 1 || len(c.cached) > maxCached {
		c.bytes -= c.cached[0].size()
		c.cached = slices.Delete(c.cached, 0, 1)
	}
}
