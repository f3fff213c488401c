package backup

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// A segment file holds the record batches of a range of offsets, as the broker stored them. This is
// also the layout of Kafka's .log files:
//
//	+----------------+----------------+-----+
//	| RecordBatch v2 | RecordBatch v2 | ... |
//	+----------------+----------------+-----+
//
// Base offsets rise. Offsets may be missing between batches, within a batch and at both ends of the
// range, so a file can be empty.
const segmentName = "%020d-%020d-%08x.log"

// emptySegmentSuffix ends the name of a segment without batches.
const emptySegmentSuffix = "-00000000.log"

// Segment describes the file that covers the offsets from First to Next.
type Segment struct {
	First   id.Offset `json:"first"`
	Next    id.Offset `json:"next"`
	CRC     uint32    `json:"crc32c"`
	Bytes   int64     `json:"bytes"`
	Records int64     `json:"records"`
	// LastBase and LastCRC identify the last batch, if there is one. The next backup compares them
	// with the cluster's.
	LastBase id.Offset `json:"last_base"`
	LastCRC  uint32    `json:"last_crc32c"`
}

func (s Segment) name() string { return fmt.Sprintf(segmentName, s.First, s.Next, s.CRC) }

// parseSegmentName returns the range and checksum in a file name.
func parseSegmentName(name string) (s Segment, ok bool) {
	_, err := fmt.Sscanf(name, "%d-%d-%x.log", &s.First, &s.Next, &s.CRC)
	return s, err == nil && s.name() == name && 0 <= s.First && s.First < s.Next
}

// add counts a batch that is appended to the segment.
func (s *Segment) add(h batch.Header, b []byte) {
	s.CRC = crc32.Update(s.CRC, castagnoli, b)
	s.Bytes += int64(len(b))
	s.Records += int64(h.Records)
	s.LastBase, s.LastCRC = h.BaseOffset, h.CRC
}

// ioBytes is the size of the buffers between small batches and files.
const ioBytes = 64 << 10

// segmentWriter writes one segment file.
type segmentWriter struct {
	Segment
	owner *writer
	dir   string
	file  *os.File
	out   *bufio.Writer
}

func (w *writer) createSegment(dir string, first id.Offset) (*segmentWriter, error) {
	f, err := w.storage.stage(dir)
	if err != nil {
		return nil, err
	}
	return &segmentWriter{
		Segment: Segment{First: first, Next: first}, owner: w, dir: dir, file: f, out: bufio.NewWriterSize(f, ioBytes),
	}, nil
}

func (w *segmentWriter) key() string { return path.Join(w.dir, w.name()) }
func (w *segmentWriter) discard()    { w.owner.storage.discard(w.file) }

// write appends a batch. Only the first one may begin below the segment's range, which it extends.
func (w *segmentWriter) write(h batch.Header, b []byte) error {
	w.add(h, b)
	w.First, w.Next = min(w.First, h.BaseOffset), h.NextOffset()
	_, err := w.out.Write(b)
	return err
}

// finish makes the segment durable under its final name. It can change the segment's checksum.
func (w *segmentWriter) finish(ctx context.Context) error {
	err := w.out.Flush()
	for err == nil && w.Bytes > 0 && w.owner.isFenced(w.key()) {
		err = w.changeChecksum()
	}
	if err != nil {
		w.discard()
		return err
	}
	if err := w.owner.storage.publish(ctx, w.file, w.key()); err != nil {
		return err
	}
	w.owner.files.add(file{key: w.key(), size: w.Bytes})
	w.owner.checked.Store(w.key(), w.Segment)
	return nil
}

// changeChecksum gives the segment another name, by raising the leader epoch of its first batch. The
// batch's own checksum does not cover that field, and a restore replaces it.
func (w *segmentWriter) changeChecksum() error {
	const epochAt = 12
	epoch := make([]byte, 4)
	if _, err := w.file.ReadAt(epoch, epochAt); err != nil {
		return err
	}
	binary.BigEndian.PutUint32(epoch, binary.BigEndian.Uint32(epoch)+1)
	if _, err := w.file.WriteAt(epoch, epochAt); err != nil {
		return err
	}
	sum := crc32.New(castagnoli)
	_, err := io.Copy(sum, io.NewSectionReader(w.file, 0, w.Bytes))
	w.CRC = sum.Sum32()
	return err
}

// openSegment opens a segment file. An empty one may be missing: see lockRecord.fence and
// omitTiered.
func (d *Directory) openSegment(ctx context.Context, key string) (io.ReadCloser, error) {
	r, err := d.storage.open(ctx, key)
	if !errors.Is(err, fs.ErrNotExist) {
		return r, err
	} else if strings.HasSuffix(key, emptySegmentSuffix) {
		return io.NopCloser(strings.NewReader("")), nil
	}
	return nil, damaged(d.storage.path(key), "missing")
}

// readSegment checks a segment file against the range and checksum of want, and returns its full
// description. It calls each for every batch, which is valid only during the call. A file's
// checksum is known only after its last batch.
func (d *Directory) readSegment(ctx context.Context, key string, want Segment,
	each func(batch.Header, []byte) error) (Segment, error) {
	r, err := d.openSegment(ctx, key)
	if err != nil {
		return Segment{}, err
	}
	defer r.Close()
	s, err := scanSegment(d.storage.path(key), bufio.NewReaderSize(r, ioBytes), want, each)
	if errors.As(err, new(*DamageError)) {
		d.checked.Delete(key)
	}
	return s, err
}

// loadSegment is readSegment for a caller that acts on each batch, and may be slow. It first downloads
// an object and checks its checksum, because that of a batch does not cover its offset.
func (d *Directory) loadSegment(ctx context.Context, key string, want Segment,
	each func(batch.Header, []byte) error) error {
	r, err := d.openSegment(ctx, key)
	if err != nil {
		return err
	}
	defer r.Close()
	in := io.Reader(r)
	if _, remote := r.(download); remote {
		f, err := createUnlinked()
		if err != nil {
			return err
		}
		defer f.Close()
		sum := crc32.New(castagnoli)
		n, err := io.Copy(io.MultiWriter(f, sum), io.LimitReader(r, want.Bytes+1))
		if err != nil {
			return err
		} else if sum.Sum32() != want.CRC {
			return wrongChecksum(d.storage.path(key), n, sum.Sum32())
		}
		in = io.NewSectionReader(f, 0, n)
	}
	_, err = scanSegment(d.storage.path(key), bufio.NewReaderSize(in, ioBytes), want, each)
	return err
}

func wrongChecksum(path string, size int64, crc uint32) error {
	return damaged(path, "corrupt or truncated: the file (%d bytes) has the wrong checksum (computed: %08x)", size, crc)
}

func scanSegment(path string, in io.Reader, want Segment, each func(batch.Header, []byte) error) (Segment, error) {
	got := Segment{First: want.First, Next: want.Next}
	var b []byte
	for at := want.First; ; {
		var h batch.Header
		var err error
		if b, err = readBatch(in, b); err == io.EOF {
			break
		} else if err == nil {
			h, err = batch.Verify(b)
		}
		switch {
		case errors.As(err, new(*fs.PathError)):
			return got, err
		case errors.Is(err, io.ErrUnexpectedEOF):
			return got, damaged(path, "truncated: the file ends in the middle of the batch at byte %d", got.Bytes)
		case err != nil:
			return got, damaged(path, "corrupt batch at byte %d: %v", got.Bytes, err)
		case h.BaseOffset < at || h.BaseOffset >= want.Next || int64(h.LastOffsetDelta) >= int64(want.Next-h.BaseOffset):
			return got, damaged(path, "corrupt batch at byte %d: offset %d is out of range", got.Bytes, h.BaseOffset)
		}
		got.add(h, b)
		at = h.NextOffset()
		if err := each(h, b); err != nil {
			return got, err
		}
	}
	if got.CRC != want.CRC {
		return got, wrongChecksum(path, got.Bytes, got.CRC)
	}
	return got, nil
}

// readBatch reads the next batch into buf. It returns io.EOF at the end of the input.
func readBatch(in io.Reader, buf []byte) ([]byte, error) {
	const prefix = 12 // base offset and length
	buf = slices.Grow(buf[:0], prefix)[:prefix]
	if _, err := io.ReadFull(in, buf); err != nil {
		return buf, err
	}
	length := int(binary.BigEndian.Uint32(buf[8:]))
	if length < batch.HeaderSize-prefix || length > batch.MaxBytes {
		return buf, fmt.Errorf("invalid length %d", length)
	}
	buf = slices.Grow(buf, length)[:prefix+length]
	_, err := io.ReadFull(in, buf[prefix:])
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return buf, err
}
