package gateway

import (
	"bytes"
	"math/rand/v2"
	"net"
	"testing"
)

func TestJoinSmallParts(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		parts := make(net.Buffers, random.IntN(100))
		for i := range parts {
			parts[i] = bytes.Repeat([]byte{byte(i)}, []int{0, 1, 170, smallPart, smallPart + 1}[random.IntN(5)])
		}
		want := bytes.Join(parts, nil)
		var got []byte
		for staging := make([]byte, 0, 4*smallPart); len(parts) > 0; {
			var joined net.Buffers
			joined, parts = joinSmallParts(parts, staging)
			for i, part := range joined {
				if i > 0 && len(part) <= smallPart && len(joined[i-1]) <= smallPart {
					t.Fatalf("seed %d: parts %d and %d were not joined", seed, i-1, i)
				}
				got = append(got, part...)
			}
		}
		if !bytes.Equal(got, want) {
			t.Fatalf("seed %d: got %d bytes that differ from the %d of the parts", seed, len(got), len(want))
		}
	}
}
