package compaction

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// marker appends a transaction marker.
func (l *memLog) marker() {
	e := Entry{First: l.end, Next: l.end + 1, Batch: batch.SyntheticMarker(l.end, 1)}
	l.entries, l.end = append(l.entries, e), e.Next
}

// copyFrom copies a log from an offset on. The manifest has no segment if Finish reports none.
func copyFrom(log *memLog, files *memFiles, from id.Offset, cover bool) (*Manifest, error) {
	file, _ := files.Create()
	c, m := NewCopy(testPartition, from, file, 256), &Manifest{Start: from}
	for _, e := range log.entries {
		if e.Batch == nil || e.Next <= from {
			continue
		}
		if err := c.Add(e.Batch, e.Appended); err != nil {
			return nil, err
		}
	}
	ok, err := c.Finish(cover)
	for ok && err == nil && m.Segments == nil {
		var s Segment
		var done bool
		if s, done, err = c.Check(300); done {
			m.Segments, m.Through = []Segment{s}, s.Next
		}
	}
	return m, err
}

func TestCopyKeepsEveryRecord(t *testing.T) {
	for seed := range uint64(200) {
		r, log, files := rand.New(rand.NewPCG(seed, 0)), new(memLog), newMemFiles()
		for range 1 + r.IntN(30) {
			switch r.IntN(10) {
			case 0:
				log.gap(id.Offset(1 + r.IntN(5)))
			case 1:
				log.hole(id.Offset(1 + r.IntN(5)))
			case 2, 3:
				log.marker()
			default:
				randomBatch(t, r, log, 3, style{codec: []batch.Codec{batch.None, batch.Snappy}[r.IntN(2)], term: 1})
			}
		}
		log.put(t, "last", "record")
		from := id.Offset(r.Int64N(int64(log.end)))
		m, err := copyFrom(log, files, from, false)
		if err != nil || m.Through != log.end {
			t.Fatalf("seed %d: the copy ends at %d, want %d: %v", seed, m.Through, log.end, err)
		}
		batches := readAll(t, files, m, 500)
		want := slices.DeleteFunc(slices.Clone(log.records), func(r batch.Record) bool { return r.Offset < from })
		if diff := cmp.Diff(want, decodeAll(t, batches), cmpopts.EquateEmpty()); diff != "" {
			t.Fatalf("seed %d (-want +got):\n%s", seed, diff)
		}
		checkShape(t, log, m, batches)
	}
}

func TestCopyEnd(t *testing.T) {
	for _, c := range []struct {
		record, cover bool
		want          id.Offset // 0 for no segment
	}{{true, false, 1}, {true, true, 1}, {false, false, 0}, {false, true, 2}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			log := new(memLog)
			if c.record {
				log.put(t, "a", "1")
			}
			log.marker()
			log.marker()
			if m, err := copyFrom(log, newMemFiles(), 0, c.cover); err != nil || m.Through != c.want {
				t.Errorf("got %+v, %v, want the end %d", m, err, c.want)
			}
		})
	}
}

func TestCopyDetectsChangedOutput(t *testing.T) {
	log, files := new(memLog), newMemFiles()
	log.put(t, "a", "1", "b", "2")
	files.alter = func(b []byte) error {
		b[len(b)-2] ^= 1
		return nil
	}
	if _, err := copyFrom(log, files, 0, false); err == nil || len(files.segments) > 0 {
		t.Errorf("got %d segments, %v, want an error", len(files.segments), err)
	}
}

func TestCopyRejectsRepeatedBatch(t *testing.T) {
	log := new(memLog)
	log.put(t, "a", "1")
	log.entries = append(log.entries, log.entries[0])
	if _, err := copyFrom(log, newMemFiles(), 0, false); !errors.Is(err, ErrMismatch) {
		t.Errorf("got %v, want ErrMismatch", err)
	}
}
