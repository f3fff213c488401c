package codec

import (
	"encoding/binary"
	"math"

	"troupe/partitions/id"
)

// Coder encodes or decodes values: see Writer and Reader. After the first decoding error, all
// further values are zero.
type Coder struct {
	bytes   []byte // written so far, or not read yet
	reading bool
	bad     bool
}

// Writer returns a Coder that appends to b.
func Writer(b []byte) *Coder { return &Coder{bytes: b} }

// Reader returns a Coder that reads b. What it reads shares no memory with b.
func Reader(b []byte) *Coder { return &Coder{bytes: b, reading: true} }

// Written returns what a writer has written.
func (c *Coder) Written() []byte { return c.bytes }

// Whole reports whether a reader has decoded its whole input without error.
func (c *Coder) Whole() bool { return !c.bad && len(c.bytes) == 0 }

// Reading reports whether the Coder decodes.
func (c *Coder) Reading() bool { return c.reading }

// Refuse marks a reader's input as malformed.
func (c *Coder) Refuse() { c.bad, c.bytes = true, nil }

// Uint codes an unsigned integer.
func Uint[T ~uint8 | ~uint16 | ~uint32 | ~uint64](c *Coder, v *T) {
	if !c.reading {
		c.bytes = binary.AppendUvarint(c.bytes, uint64(*v))
		return
	}
	u := c.uvarint()
	*v = T(u)
	if uint64(*v) != u {
		*v = 0
		c.Refuse()
	}
}

// Int codes a signed integer.
func Int[T ~int8 | ~int16 | ~int32 | ~int64](c *Coder, v *T) {
	if !c.reading {
		c.bytes = binary.AppendVarint(c.bytes, int64(*v))
		return
	}
	u := c.uvarint()
	i := int64(u>>1) ^ -int64(u&1)
	*v = T(i)
	if int64(*v) != i {
		*v = 0
		c.Refuse()
	}
}

// uvarint reads a varint, which must be minimally encoded.
func (c *Coder) uvarint() uint64 {
	v, n := binary.Uvarint(c.bytes)
	if n <= 0 || n > 1 && c.bytes[n-1] == 0 { // a last byte of 0 is padding
		c.Refuse()
		return 0
	}
	c.bytes = c.bytes[n:]
	return v
}

// Bool codes a boolean.
func (c *Coder) Bool(v *bool) {
	b := uint8(0)
	if *v {
		b = 1
	}
	Uint(c, &b)
	if b > 1 {
		c.Refuse()
	}
	*v = b == 1
}

// Text codes a string.
func Text[T ~string](c *Coder, v *T) {
	if c.reading {
		*v = T(c.take())
		return
	}
	c.bytes = append(binary.AppendUvarint(c.bytes, uint64(len(*v))), *v...)
}

// Bytes codes a byte slice. An empty one is read as nil.
func (c *Coder) Bytes(v *[]byte) {
	if c.reading {
		*v = append([]byte(nil), c.take()...)
		return
	}
	c.bytes = append(binary.AppendUvarint(c.bytes, uint64(len(*v))), *v...)
}

// take reads a length-prefixed byte string. The result aliases the input.
func (c *Coder) take() []byte {
	n := c.count(1)
	taken := c.bytes[:n]
	c.bytes = c.bytes[n:]
	return taken
}

// count reads the length of a list whose items take at least size bytes each. It fails if the
// remaining input cannot hold them, which bounds allocations.
func (c *Coder) count(size int) int {
	n := c.uvarint()
	if n > uint64(len(c.bytes)/size) {
		c.Refuse()
		return 0
	}
	return int(n)
}

// Partition codes a partition.
func (c *Coder) Partition(p *id.Partition) {
	Uint(c, &p.Topic)
	number := uint32(p.Number)
	Uint(c, &number)
	if number > math.MaxInt32 {
		number = 0
		c.Refuse()
	}
	p.Number = int32(number)
}

// List codes a list, whose elements take at least one byte each. An empty one is read as nil.
func List[T any](c *Coder, all *[]T, element func(*T)) {
	n := len(*all)
	if c.reading {
		n = c.count(1)
		*all = nil
		if n > 0 {
			*all = make([]T, 0, min(n, 1024)) // an element may be much larger than its bytes
		}
	} else {
		c.bytes = binary.AppendUvarint(c.bytes, uint64(n))
	}
	for i := range n {
		if c.bad {
			*all = nil
			return
		}
		if c.reading {
			var zero T
			*all = append(*all, zero)
		}
		element(&(*all)[i])
	}
}
