package protocol

import "encoding/binary"

// packedField is a list in one bin, which is left out if the list is empty. Each item is its numbers, as big-endian
// 64-bit integers. As maps, the state of a large queue would exceed MaxElements.
func packedField[T any](key string, v *[]T, numbers func(*T) []*int64) field {
	size := func() int { return 8 * len(numbers(new(T))) }
	return field{
		key:  key,
		omit: func() bool { return len(*v) == 0 },
		write: func(w *writer) {
			b := make([]byte, 0, size()*len(*v))
			for i := range *v {
				for _, n := range numbers(&(*v)[i]) {
					b = binary.BigEndian.AppendUint64(b, uint64(*n))
				}
			}
			w.copied(b)
		},
		read: func(r *reader) {
			b := r.bin()
			if *v = nil; len(b)%size() != 0 {
				r.fail("want a multiple of %d bytes, got %d", size(), len(b))
				return
			}
			for len(b) > 0 {
				var item T
				for _, n := range numbers(&item) {
					*n, b = int64(binary.BigEndian.Uint64(b)), b[8:]
				}
				*v = append(*v, item)
			}
		},
	}
}
