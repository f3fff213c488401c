package directory

import (
	"bytes"
	"errors"
	"testing"

	"troupe/partitions"
)

func expected(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, partitions.ErrDamaged) && !errors.Is(err, partitions.ErrNewer) {
		t.Fatalf("error %v is neither damage nor a newer version", err)
	}
}

func FuzzParseLives(f *testing.F) {
	f.Add(AppendPeerStarts(nil, goldenLives))
	f.Add(AppendPeerStarts(nil, []PeerStart{goldenLives[1], goldenLives[0]}))
	f.Fuzz(func(t *testing.T, b []byte) {
		starts, err := ParsePeerStarts(b)
		if err != nil {
			expected(t, err)
			return
		}
		if again := AppendPeerStarts(nil, starts); !bytes.Equal(again, b) {
			t.Fatalf("%x parses and encodes to %x", b, again)
		}
	})
}

var goldenLives = []PeerStart{{0x0102030405060708, 0x1112131415161718, 0x2122232425262728}, {0x0102030405060709, 1, 0}}

func TestPeerStartsGolden(t *testing.T) { golden(t, "lives", AppendPeerStarts(nil, goldenLives)) }
