package format

import (
	"encoding/binary"
	"errors"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

const testReplica = id.Replica(7)

func initialCheckpoint() partitions.Checkpoint {
	return partitions.Checkpoint{
		Index: 1, Term: 1,
		Configuration: partitions.Configuration{Voters: []id.Replica{testReplica}},
		Nodes:         []partitions.Placed{{Replica: testReplica, Node: 9}},
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantErr(t testing.TB, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got error %v, want %v", err, want)
	}
}

// story produces consecutive batch entries of two records each, from index 2.
type story struct {
	next    id.Index
	term    id.Term
	entries []partitions.Entry
}

func newStory() *story { return &story{next: 2, term: 1} }

// batch returns an entry whose payload is a batch header, padded to size.
func (s *story) batch(size int) partitions.Entry {
	b := make([]byte, size)
	binary.BigEndian.PutUint64(b, uint64(2*len(s.entries))) // base offset
	binary.BigEndian.PutUint32(b[8:], uint32(size-12))
	b[16], b[26], b[60] = 2, 1, 2 // magic, last offset delta, records
	e := partitions.Entry{Index: s.next, Term: s.term, Type: partitions.EntryBatch, Payload: b}
	s.next++
	s.entries = append(s.entries, e)
	return e
}
