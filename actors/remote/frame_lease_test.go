package remote

import "testing"

func TestLeaseEndsWithTheLastPart(t *testing.T) {
	released := 0
	lease := &frameLease{release: func() { released++ }}
	for _, part := range lease.appendParts(nil, [][]byte{make([]byte, 10), make([]byte, 4096), make([]byte, 4096)}) {
		if released != 0 {
			t.Fatal("released while gRPC holds a part")
		}
		part.Free()
	}
	if released != 1 {
		t.Fatalf("released %d times", released)
	}
}
