package fixed

import "encoding/binary"

// Decoder reads fixed-width fields. After the first one that does not fit, Short is set and
// everything reads as zero.
type Decoder struct {
	Rest  []byte
	Short bool
}

// Take returns the next n bytes, which share memory with the input.
func (d *Decoder) Take(n int) []byte {
	if d.Short || n > len(d.Rest) {
		d.Short = true
		return nil
	}
	b := d.Rest[:n]
	d.Rest = d.Rest[n:]
	return b
}

// U8 reads a byte.
func (d *Decoder) U8() byte {
	if b := d.Take(1); b != nil {
		return b[0]
	}
	return 0
}

// U16 reads a little-endian uint16.
func (d *Decoder) U16() uint16 {
	if b := d.Take(2); b != nil {
		return binary.LittleEndian.Uint16(b)
	}
	return 0
}

// U32 reads a little-endian uint32.
func (d *Decoder) U32() uint32 {
	if b := d.Take(4); b != nil {
		return binary.LittleEndian.Uint32(b)
	}
	return 0
}

// U64 reads a little-endian uint64.
func (d *Decoder) U64() uint64 {
	if b := d.Take(8); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

// Bool accepts 0 and 1 only, so that a value has one encoding.
func (d *Decoder) Bool() bool {
	v := d.U8()
	d.Short = d.Short || v > 1
	return v == 1
}

// Count reads the length of a list whose items take at least size bytes each. It fails if the
// remaining input cannot hold them.
func (d *Decoder) Count(size int) int {
	n := d.U32()
	if d.Short || uint64(n)*uint64(size) > uint64(len(d.Rest)) {
		d.Short = true
		return 0
	}
	return int(n)
}

// NilIfEmpty returns nil for an empty slice, so that a value equals its decoded encoding.
func NilIfEmpty[T any](s []T) []T {
	if len(s) == 0 {
		return nil
	}
	return s
}
