package engine

import (
	"crypto/sha256"
	"encoding/binary"
	"math/rand/v2"
)

// Streams derives named random streams from one seed. The streams are independent, so a new draw in
// one does not shift the others.
type Streams struct{ seed uint64 }

// NewStreams returns the streams of a seed.
func NewStreams(seed uint64) Streams { return Streams{seed} }

// Named returns the stream with the given name, from its start.
func (s Streams) Named(name string) *rand.Rand { return rand.New(s.source(name)) }

// Reader returns a named stream as a source of bytes, to replace crypto/rand.Reader.
func (s Streams) Reader(name string) *rand.ChaCha8 { return s.source(name) }

func (s Streams) source(name string) *rand.ChaCha8 {
	return rand.NewChaCha8(sha256.Sum256(binary.LittleEndian.AppendUint64([]byte(name+"\x00"), s.seed)))
}

// Chance returns true with the given probability in percent.
func Chance(r *rand.Rand, percent int) bool { return r.IntN(100) < percent }

// Between returns a random number from low to high, inclusive.
func Between(r *rand.Rand, low, high int) int { return low + r.IntN(high-low+1) }
