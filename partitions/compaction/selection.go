package compaction

import (
	"math/bits"
	"slices"
)

// selection is the set of records that survive a pass. A record is identified by its ordinal, its
// position in the input counted from 0: unlike offsets, ordinals are dense. One window of ordinals is
// a bitmap in memory, and the later windows are spools.
//
// All calls of add come first. The ordinals of later calls must not decrease.
type selection struct {
	scratch *scratch
	window  int64    // ordinals per window
	current int64    // the window in bitmap
	bitmap  []uint64 // missing words are zero
	later   []spool  // by window
	tally   tally    // of all that were added
}

// tally counts records and sums their keys and offsets.
type tally struct {
	records int64
	sum     uint64
}

func (t *tally) add(e *keyEntry) {
	t.records++
	t.sum += mix(e.hash[0] ^ mix(e.hash[1]+uint64(e.offset)))
}

// mix is the finalizer of SplitMix64, a bijection.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

func (s *selection) add(e *keyEntry) error {
	s.tally.add(e)
	ordinal := e.ordinal()
	if ordinal < s.window {
		s.set(ordinal)
		return nil
	}
	w := int(ordinal / s.window)
	for len(s.later) <= w {
		s.later = append(s.later, spool{})
	}
	var item [4]byte
	le.PutUint32(item[:], uint32(ordinal%s.window))
	return s.scratch.append(&s.later[w], item[:])
}

func (s *selection) set(bit int64) {
	if n, words := len(s.bitmap), int(bit/64)+1; n < words {
		s.bitmap = slices.Grow(s.bitmap, words-n)[:words]
		clear(s.bitmap[n:])
	}
	s.bitmap[bit/64] |= 1 << (bit % 64)
}

// seek loads the window of an ordinal, and returns the ordinal's bit in it.
func (s *selection) seek(ordinal int64) (int64, error) {
	if bit := ordinal - s.current*s.window; bit < s.window {
		return bit, nil
	}
	s.current, s.bitmap = ordinal/s.window, s.bitmap[:0]
	for s.current < int64(len(s.later)) {
		block, err := s.scratch.take(&s.later[s.current])
		if err != nil {
			return 0, err
		}
		if len(block) == 0 {
			break
		}
		for ; len(block) > 0; block = block[4:] {
			s.set(int64(le.Uint32(block)))
		}
	}
	return ordinal % s.window, nil
}

// has reports whether a record survives.
func (s *selection) has(ordinal int64) (bool, error) {
	bit, err := s.seek(ordinal)
	return err == nil && int(bit/64) < len(s.bitmap) && s.bitmap[bit/64]>>(bit%64)&1 != 0, err
}

// count returns how many of n consecutive records survive, or -1 if they span windows.
func (s *selection) count(ordinal, n int64) (int64, error) {
	bit, err := s.seek(ordinal)
	if err != nil || bit+n > s.window {
		return -1, err
	}
	count := 0
	for end := min(bit+n, int64(len(s.bitmap))*64); bit < end; {
		width := min(64-bit%64, end-bit)
		count += bits.OnesCount64(s.bitmap[bit/64] >> (bit % 64) << (64 - width))
		bit += width
	}
	return int64(count), nil
}
