package compaction

import (
	"hash/crc32"
	"math"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Writer writes one segment from whole batches, which must be in order.
type Writer struct {
	file       TempFile
	blockBytes int
	blocks     []Block
	block      Block  // the one in buf
	buf        []byte // batches that are not written yet
	size       int64  // in total
}

// NewWriter returns a Writer that fills an empty file with blocks of at most blockBytes, or of one
// larger batch.
func NewWriter(file TempFile, blockBytes int) *Writer {
	return &Writer{file: file, blockBytes: blockBytes}
}

// Add appends a batch. newest is its part of Block.Newest.
func (w *Writer) Add(b []byte, newest id.Timestamp) error {
	h, err := batch.ParseHeader(b)
	if err != nil {
		return err
	}
	if len(w.buf)+len(b) > w.blockBytes {
		if err := w.flush(); err != nil {
			return err
		}
	}
	if len(w.buf) == 0 {
		w.block = Block{First: h.BaseOffset, Newest: newest}
	}
	w.block.Next, w.block.Newest = h.NextOffset(), max(w.block.Newest, newest)
	w.buf = append(w.buf, b...)
	w.size += int64(len(b))
	return nil
}

func (w *Writer) flush() error {
	if len(w.buf) == 0 {
		return nil
	}
	w.block.Size, w.block.CRC = uint32(len(w.buf)), crc32.Checksum(w.buf, castagnoli)
	w.blocks = append(w.blocks, w.block)
	err := w.file.Append(w.buf)
	w.buf = w.buf[:0]
	return err
}

// Finish must follow at least one Add. It returns an Audit that completes the segment.
func (w *Writer) Finish(p id.Partition) (*Audit, error) {
	if err := w.flush(); err != nil {
		return nil, err
	}
	return newAudit(w.file, p, w.blocks), nil
}

// output packs the surviving records into batches of the shape that doc.go describes.
type output struct {
	files      Files
	blockBytes int
	stats      *Stats

	// next is the offset after the last record, hole or gap, where the next batch begins.
	next    id.Offset
	packer  batch.Packer
	newest  id.Timestamp // of the records in packer
	copied  []byte
	writer  *Writer // nil between segments
	content uint64  // contentSum of the records of the current segment
}

// addRecord appends a record of the batch source.
func (o *output) addRecord(source *batch.Header, r *batch.RawRecord, appended id.Timestamp) error {
	if !o.packer.Empty() && !o.packer.Accepts(source, r, o.blockBytes) {
		if err := o.flush(); err != nil {
			return err
		}
	}
	if o.packer.Empty() {
		if r.Offset-o.next > math.MaxInt32 {
			if err := o.fill(r.Offset); err != nil {
				return err
			}
		}
		o.packer.Begin(o.next, source)
		o.newest = math.MinInt64
	}
	o.packer.Add(r)
	o.next, o.newest = r.Offset+1, max(o.newest, retentionTime(r, appended))
	o.content += contentSum(r)
	return nil
}

func retentionTime(r *batch.RawRecord, appended id.Timestamp) id.Timestamp {
	if r.Timestamp < 0 {
		return appended
	}
	return r.Timestamp
}

// addBatch appends a batch that loses no record, begins at o.next and ends with a record, without
// compressing it again.
func (o *output) addBatch(e *Entry, s *batch.Scanner) error {
	newest := id.Timestamp(math.MinInt64)
	err := s.Scan(e.Batch, func(r batch.RawRecord) bool {
		newest = max(newest, retentionTime(&r, e.Appended))
		o.content += contentSum(&r)
		return true
	})
	if err != nil {
		return err
	}
	if err := o.flush(); err != nil {
		return err
	}
	o.copied = append(o.copied[:0], e.Batch...)
	batch.ClearProducer(o.copied)
	o.next = e.Next
	return o.write(o.copied, newest)
}

// fill ends the current batch, and covers the offsets up to until with empty batches.
func (o *output) fill(until id.Offset) error {
	err := o.flush()
	for err == nil && o.next < until {
		end := o.next + min(until-o.next, math.MaxInt32)
		err = o.write(batch.Hole(o.next, end), math.MinInt64)
		o.next = end
	}
	return err
}

// flush ends the current batch.
func (o *output) flush() error {
	if o.packer.Empty() {
		return nil
	}
	b, err := o.packer.Finish()
	if err != nil {
		return err
	}
	return o.write(b, o.newest)
}

func (o *output) write(b []byte, newest id.Timestamp) error {
	if o.writer == nil {
		file, err := o.files.Create()
		if err != nil {
			return err
		}
		o.writer = NewWriter(file, o.blockBytes)
	}
	o.stats.Written += int64(len(b))
	return o.writer.Add(b, newest)
}

// size returns about how large the current segment is.
func (o *output) size() int64 {
	if o.writer == nil {
		return 0
	}
	return o.writer.size
}

// finish ends the current segment. The Audit is nil if there is none.
func (o *output) finish(p id.Partition) (a *Audit, content uint64, err error) {
	if err := o.flush(); err != nil || o.writer == nil {
		return nil, 0, err
	}
	if a, err = o.writer.Finish(p); err != nil {
		return nil, 0, err
	}
	content, o.writer, o.content = o.content, nil, 0
	return a, content, nil
}

func (o *output) close() {
	if o.writer != nil {
		o.writer.file.Discard()
		o.writer = nil
	}
}
