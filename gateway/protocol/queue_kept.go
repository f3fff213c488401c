package protocol

import (
	"encoding/binary"

	"troupe/partitions/id"
)

// omitZero leaves a field out while its value is zero.
func omitZero[T comparable](f field, v *T) field {
	f.omit = func() bool { return *v == *new(T) }
	return f
}

// spanBytes is the encoded size of an OffsetSpan in keptField: its fields as big-endian 64-bit integers.
const spanBytes = 2 * 8

// keptField is a list of spans in one bin, which is left out if the list is empty. As maps, the kept
// records of a queue at its limit would exceed MaxElements.
func keptField(v *[]OffsetSpan) field {
	return field{
		key:  "kept_offsets",
		omit: func() bool { return len(*v) == 0 },
		write: func(w *writer) {
			b := make([]byte, 0, spanBytes*len(*v))
			for _, s := range *v {
				b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, uint64(s.First)), uint64(s.Next))
			}
			w.copied(b)
		},
		read: func(r *reader) {
			b := r.bin()
			if *v = nil; len(b)%spanBytes != 0 {
				r.fail("want a multiple of %d bytes, got %d", spanBytes, len(b))
				return
			}
			for ; len(b) > 0; b = b[spanBytes:] {
				*v = append(*v, OffsetSpan{id.Offset(binary.BigEndian.Uint64(b)), id.Offset(binary.BigEndian.Uint64(b[8:]))})
			}
		},
	}
}
