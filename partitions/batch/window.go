package batch

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// maxWindow is the largest window that a zstd frame may ask of its readers, brokers and clients: what zstd's levels up to 19
// use. Each reader holds a window in memory while it works.
const maxWindow = 8 << 20

// The beginning of a zstd frame (RFC 8878, 3.1.1), little endian. Bit 5 of descriptor: there is no window byte.
//
//	+-------------+------------+-----------------------------------------+------------------
//	| magic 4     | descriptor | window: exponent 5 bits, mantissa 3 bits | dictionary, size…
//	+-------------+------------+-----------------------------------------+------------------
const (
	zstdMagic         = 0xfd2fb528
	atZstdDescriptor  = 4
	atZstdWindow      = 5
	zstdSingleSegment = 1 << 5
	// maxWindowByte is the window byte of maxWindow: 2^(10+13) bytes. A larger byte is a larger window.
	maxWindowByte = 13 << 3
)

// errWindow: the limit and the way out, for whoever reads the broker's refusal.
var errWindow = fmt.Errorf("the records need a zstd window above the limit of 8 MiB; compress at level 19 or below: %w",
	ErrTooLarge)

// Admit is Validate for a batch that comes from a producer and may be changed: one that asks for a larger zstd window than
// readers take is made to ask for 8 MiB, where its records can be read so. Encoders that stream at zstd's highest levels ask for
// 32 MiB and more, however few bytes come.
func (d *Decompressor) Admit(b []byte, limits Limits) (Header, error) {
	narrowed := narrowWindow(b)
	h, err := d.Validate(b, limits)
	if narrowed && errors.Is(err, ErrMalformed) && !errors.As(err, new(*NewestError)) { // a repetition of what lies too far back, as a rule
		return Header{}, errWindow
	}
	return h, err
}

// narrowWindow changes the window in place, and computes the checksum anew. A batch that is damaged stays as it is.
func narrowWindow(b []byte) bool {
	h, err := ParseHeader(b)
	if err != nil || h.Codec() != Zstd || h.Size() != len(b) {
		return false
	}
	frame := b[HeaderSize:]
	if len(frame) <= atZstdWindow || binary.LittleEndian.Uint32(frame) != zstdMagic || frame[atZstdDescriptor]&zstdSingleSegment != 0 ||
		frame[atZstdWindow] <= maxWindowByte || checksum(b) != h.CRC {
		return false
	}
	frame[atZstdWindow] = maxWindowByte
	binary.BigEndian.PutUint32(b[atCRC:], checksum(b))
	return true
}
