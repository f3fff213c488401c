package batch

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"weak"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// Decompressor caches the codecs' readers, so that they are created once. The zero value is ready
// to use. It is not safe for concurrent use.
//
// A call uses at most maxDecompressed bytes plus the codec's window (maxWindow for zstd). To bound
// total memory, bound the number of Decompressors.
type Decompressor struct {
	gzip    *gzip.Reader
	lz4     *lz4.Reader
	zstd    *zstd.Decoder
	source  bytes.Reader
	scratch []byte // the output buffer of Validate and Walk
	// large replaces scratch while outputs are above keptScratch, until the garbage collector frees it.
	large weak.Pointer[[]byte]
}

// keptScratch is the largest buffer that a Decompressor keeps between calls. It leaves room for
// what append adds to a full batch of 1 MiB, the default limit of clients.
const keptScratch = 2 << 20

// xerial is the magic of the snappy framing that Java producers use. Two version numbers follow,
// and then length-prefixed blocks. Big endian:
//
//	+-------------------------------+-----------+--------------+----------+-------+-----
//	| 82 'S' 'N' 'A' 'P' 'P' 'Y' 00 | version 4 | compatible 4 | length 4 | block | …
//	+-------------------------------+-----------+--------------+----------+-------+-----
var xerial = []byte{0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0}

const xerialHeader = 16

// inflate is decompress into the Decompressor's own memory, which the next call overwrites.
func (d *Decompressor) inflate(c Codec, src []byte, limit int) ([]byte, error) {
	buffer := d.scratch
	if large := d.large.Value(); large != nil {
		buffer = *large
	}
	plain, err := d.decompress(buffer[:0], c, src, limit)
	switch {
	case cap(plain) <= keptScratch:
		d.scratch = plain
	case len(plain) <= keptScratch/2: // small batches would keep it alive
		d.large = weak.Pointer[[]byte]{}
	case cap(plain) != cap(buffer):
		d.large = weak.Make(new(plain))
	}
	return plain, err
}

// decompress appends the decompressed form of src to dst. On an error it returns the partial output
// too. Errors wrap ErrMalformed, ErrTooLarge or ErrCodec.
func (d *Decompressor) decompress(dst []byte, c Codec, src []byte, limit int) ([]byte, error) {
	d.source.Reset(src)
	switch c {
	case Gzip:
		if err := d.resetGzip(); err != nil {
			return dst, fmt.Errorf("gzip: %w: %w", err, ErrMalformed)
		}
		return readUpTo(dst, d.gzip, c, limit, int(binary.LittleEndian.Uint32(src[len(src)-4:]))) // it has a header
	case Snappy:
		return readSnappy(dst, src, limit)
	case LZ4:
		if d.lz4 == nil {
			d.lz4 = lz4.NewReader(nil)
		}
		d.lz4.Reset(&d.source)
		return readUpTo(dst, d.lz4, c, limit, 0)
	case Zstd:
		if err := d.resetZstd(); err != nil {
			return dst, fmt.Errorf("zstd: %w: %w", err, ErrMalformed)
		}
		return readUpTo(dst, d.zstd, c, limit, 0)
	}
	return dst, fmt.Errorf("%v: %w", c, ErrCodec)
}

func (d *Decompressor) resetGzip() (err error) {
	if d.gzip == nil {
		d.gzip, err = gzip.NewReader(&d.source)
		return err
	}
	return d.gzip.Reset(&d.source)
}

// resetZstd prepares the decoder. With a concurrency of 1 it works inside Read and starts no
// goroutines.
func (d *Decompressor) resetZstd() (err error) {
	if d.zstd == nil {
		d.zstd, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxWindow))
		if err != nil {
			return err
		}
	}
	return d.zstd.Reset(&d.source)
}

// readUpTo appends all of r to dst. dst grows only as data arrives, because the size that a frame
// declares is not trusted. It only stops a step of growth short, and may be 0.
func readUpTo(dst []byte, r io.Reader, c Codec, limit, declared int) ([]byte, error) {
	from := len(dst)
	for {
		if len(dst)-from > limit {
			return dst, tooLarge(c, limit)
		}
		if len(dst) == cap(dst) {
			end := limit
			if len(dst)-from <= declared {
				end = min(declared, limit)
			}
			dst = grow(dst, 1, from+end+1)
		}
		n, err := r.Read(dst[len(dst):min(cap(dst), from+limit+1)])
		dst = dst[:len(dst)+n]
		switch {
		case errors.Is(err, io.EOF) && len(dst)-from <= limit:
			return dst, nil
		case errors.Is(err, zstd.ErrWindowSizeExceeded):
			return dst, errWindow
		case err != nil && !errors.Is(err, io.EOF):
			return dst, fmt.Errorf("%v: %w: %w", c, err, ErrMalformed)
		}
	}
}

// grow returns dst with room for n more bytes. It will need at most limit in all. A buffer that is too large to be
// kept grows in few steps, because append would leave garbage of five times its size.
func grow(dst []byte, n, limit int) []byte {
	if len(dst)+n <= keptScratch {
		return slices.Grow(dst, n)
	}
	return append(make([]byte, 0, max(len(dst)+n, min(3*len(dst), limit))), dst...)
}

// readSnappy reads either a raw block or the framing of Java producers.
func readSnappy(dst, src []byte, limit int) ([]byte, error) {
	if !bytes.HasPrefix(src, xerial) {
		return readSnappyBlock(dst, src, limit)
	}
	if len(src) < xerialHeader {
		return dst, fmt.Errorf("snappy: truncated frame header: %w", ErrMalformed)
	}
	from := len(dst)
	for src = src[xerialHeader:]; len(src) > 0; {
		if len(src) < 4 || uint64(binary.BigEndian.Uint32(src)) > uint64(len(src)-4) {
			return dst, fmt.Errorf("snappy: truncated block: %w", ErrMalformed)
		}
		n := 4 + int(binary.BigEndian.Uint32(src))
		var err error
		if dst, err = readSnappyBlock(dst, src[4:n], limit-(len(dst)-from)); err != nil {
			return dst, err
		}
		src = src[n:]
	}
	return dst, nil
}

func readSnappyBlock(dst, src []byte, limit int) ([]byte, error) {
	size, err := snappy.DecodedLen(src)
	if err != nil {
		return dst, fmt.Errorf("snappy: %w: %w", err, ErrMalformed)
	}
	if size > limit {
		return dst, tooLarge(Snappy, limit)
	}
	from := len(dst)
	if cap(dst)-from < size {
		dst = grow(dst, size, from+limit)
	}
	if _, err := snappy.Decode(dst[from:from+size:from+size], src); err != nil {
		return dst, fmt.Errorf("snappy: %w: %w", err, ErrMalformed)
	}
	return dst[:from+size], nil
}

func tooLarge(c Codec, limit int) error {
	return fmt.Errorf("%v: records decompress to more than %d bytes: %w", c, limit, ErrTooLarge)
}
