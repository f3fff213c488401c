package bench

import (
	"fmt"
	"math/rand/v2"
)

// ringBytes is the size of the buffer that values are cut from. It exceeds a compressor's window
// within one batch, and is small enough to leave most of the CPU cache free.
const ringBytes = 1 << 20

// Payload generates the keys and values of one client's records without allocating.
type Payload struct {
	ring []byte
	size int
	at   int
	step int // between values; odd, so that every start position is used before one repeats
	keys [][]byte
	next int
}

// NewPayload returns a generator of random or zero values of the given size, with that many
// distinct keys.
func NewPayload(size int, random bool, keys int) *Payload {
	p := &Payload{size: size, step: size | 1, ring: make([]byte, ringBytes+size)}
	if random {
		var seed [32]byte
		_, _ = rand.NewChaCha8(seed).Read(p.ring) // never fails
	}
	for i := range keys {
		p.keys = append(p.keys, fmt.Appendf(nil, "key-%08d", i))
	}
	return p
}

// Next returns the next key (nil without keys) and value. Both alias the Payload's buffers, so the
// caller must not modify them.
func (p *Payload) Next() (key, value []byte) {
	value = p.ring[p.at : p.at+p.size : p.at+p.size]
	p.at = (p.at + p.step) % ringBytes
	if len(p.keys) > 0 {
		key = p.keys[p.next]
		p.next++
		if p.next == len(p.keys) {
			p.next = 0
		}
	}
	return key, value
}
