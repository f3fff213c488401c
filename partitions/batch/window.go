package batch

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// maxWindow is the largest zstd window that brokers and clients accept. It is what zstd uses up to
// level 19. Each reader holds one window in memory.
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

// errWindow rejects a batch that needs a larger window.
var errWindow = fmt.Errorf("the records need a zstd window above the limit of 8 MiB; compress at level 19 or below: %w",
	ErrTooLarge)

// Admit is Validate for a producer's batch, which it may modify. If the batch declares a zstd
// window above the limit, Admit lowers that to 8 MiB, and accepts the batch if it still decodes.
// Streaming encoders at zstd's highest levels declare 32 MiB or more, even for tiny inputs.
func (d *Decompressor) Admit(b []byte, limits Limits) (Header, error) {
	narrowed := narrowWindow(b)
	h, err := d.Validate(b, limits)
	if narrowed && errors.Is(err, ErrMalformed) && !errors.As(err, new(*NewestError)) { // usually a match beyond the narrowed window
		return Header{}, errWindow
	}
	return h, err
}

// narrowWindow lowers the declared window in place, recomputes the checksum, and reports whether it
// did. It leaves a corrupt batch unchanged.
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
