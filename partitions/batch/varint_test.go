package batch

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"
)

func TestVarintAtMatchesTheStandardLibrary(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		b := make([]byte, r.IntN(13))
		for i := range b {
			b[i] = byte(r.Uint32()) | 0x80
		}
		if len(b) > 0 {
			b[r.IntN(len(b))] = byte(r.IntN(4)) << r.IntN(6)
		}
		want, n := binary.Varint(b)
		if n <= 0 {
			want, n = 0, -1
		}
		if got, next := varintAt(b, 0); got != want || next != n {
			t.Fatalf("varintAt(%x) = %d, %d; want %d, %d", b, got, next, want, n)
		}
	}
}
