package partitions

import (
	"encoding/hex"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"troupe/partitions/id"
)

// countingStore holds files in memory, and counts the reads.
type countingStore struct {
	files map[id.Index][]byte
	reads int
}

func (s *countingStore) ReadAborted(f AbortedFile) ([]AbortedRange, error) {
	s.reads++
	return f.Parse(s.files[f.Index])
}

// store seals the recent ranges and saves them.
func (s *countingStore) store(a *AbortedRanges, index id.Index, stable id.Offset) {
	a.Seal(index, stable)
	s.files[index] = a.Files[len(a.Files)-1].AppendTo(nil)
	a.Saved(index)
}

func TestAbortedLookupFindsOverlappingRanges(t *testing.T) {
	t.Parallel()
	random, store := rand.New(rand.NewPCG(1, 2)), &countingStore{files: map[id.Index][]byte{}}
	var a AbortedRanges
	var all []AbortedRange
	const end = 3000
	open := map[id.Producer]id.Offset{}
	for offset := range id.Offset(end) {
		p := id.Producer(min(random.IntN(40), random.IntN(40))) // high ids have long transactions
		first, isOpen := open[p]
		open[p] = offset
		if !isOpen {
			continue
		}
		delete(open, p)
		all, a.Recent = append(all, AbortedRange{p, first, offset}), append(a.Recent, AbortedRange{p, first, offset})
		if stable := offset + 1; len(a.Recent) == 8 {
			for _, first := range open {
				stable = min(stable, first)
			}
			store.store(&a, id.Index(offset), stable)
		}
	}
	for from := range id.Offset(end) {
		until := from + 1 + id.Offset(random.IntN(20))
		got, err := a.Overlapping(store, from, until)
		want := slices.DeleteFunc(slices.Clone(all), func(r AbortedRange) bool { return r.Last <= from || r.First >= until })
		slices.SortFunc(got, func(a, b AbortedRange) int { return int(a.Last - b.Last) })
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("offsets %d to %d: got %v, want %v: %v", from, until, got, want, err)
		}
	}
}

func sampleAborted() (*Checkpoint, []byte) {
	store := &countingStore{files: map[id.Index][]byte{}}
	c := &Checkpoint{Aborted: AbortedRanges{Recent: []AbortedRange{{7, 2, 5}, {8, 1, 6}}}}
	store.store(&c.Aborted, 9, 4)
	c.Aborted.Recent = []AbortedRange{{9, 4, 10}}
	return c, store.files[9]
}

func TestAbortedFormats(t *testing.T) {
	const (
		wantSection = "0444000000" + "01000000" +
			"0900000000000000" + "0100000000000000" + "0600000000000000" + "0400000000000000" + "9d06a0d8" +
			"01000000" + "0900000000000000" + "0400000000000000" + "0a00000000000000"
		wantFile = "f5545241" + "0900000000000000" + "02000000" +
			"0700000000000000" + "0200000000000000" + "0500000000000000" +
			"0800000000000000" + "0100000000000000" + "0600000000000000"
	)
	c, file := sampleAborted()
	if got := hex.EncodeToString(c.encodeSections()); got != wantSection {
		t.Errorf("section: %s", got)
	}
	if got := hex.EncodeToString(file); got != wantFile {
		t.Errorf("file: %s", got)
	}
	if parsed, err := ParseCheckpoint(c.AppendTo(nil)); err != nil || !reflect.DeepEqual(parsed, c) {
		t.Errorf("parsed %+v, want %+v: %v", parsed, c, err)
	}
}

func FuzzAborted(f *testing.F) {
	c, file := sampleAborted()
	f.Add(file)
	f.Add(c.AppendTo(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := ParseCheckpoint(b); err == nil && !slices.Equal(c.AppendTo(nil), b) {
			t.Errorf("the checkpoint encodes differently: %+v", c)
		}
		file := AbortedFile{Index: 9, CRC: abortedChecksum(b)}
		var err error
		if file.Unsaved, err = file.Parse(b); err == nil && !slices.Equal(file.AppendTo(nil), b) {
			t.Errorf("the file encodes differently: %+v", file)
		}
	})
}
