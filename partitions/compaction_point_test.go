package partitions

import (
	"bytes"
	"encoding/hex"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions/id"
)

// goldenSections is compactedCheckpoint encoded. It also pins the payload of an EntryCompaction.
const goldenSections = "03" + "0700000000000000" + "0200000000000000" + "00" + // version, index, term, autoleave
	"00000000" + "00000000" + "00000000" + "00000000" + "00000000" + // no members
	"0000000000000000" + "6400000000000000" + "0000000000000000" + "0000000000000000" + // assignment to clock
	"00000000" + "00" + // no producers, no state machine
	"01" + "2c000000" + "5000000000000000" + "1000000000000000" + "4000000000000000" +
	"01000000" + "4000000000000000" + "e803000000000000" +
	"02" + "08000000" + "6400000000000000"

func compactedCheckpoint() *Checkpoint {
	return &Checkpoint{Index: 7, Term: 2, NextOffset: 100, RequiredEnd: 100, Compaction: CompactionState{
		CompactionPoint: CompactionPoint{Through: 80, Purged: 16, Settled: 64}, Marks: []SettledMark{{64, 1000}},
	}}
}

func TestCheckpointSections(t *testing.T) {
	b := compactedCheckpoint().AppendTo(nil)
	if got := hex.EncodeToString(b); got != goldenSections {
		t.Fatalf("got  %s\nwant %s", got, goldenSections)
	}
	full := fullCheckpoint()
	full.Assignment, full.Compaction = 5, compactedCheckpoint().Compaction
	for _, c := range []*Checkpoint{compactedCheckpoint(), full, {RequiredEnd: 1}} {
		if got, err := ParseCheckpoint(c.AppendTo(nil)); err != nil || !cmp.Equal(got, c) {
			t.Errorf("got %+v, %v, want %+v", got, err, c)
		}
	}
	last := len(b) - 13 // where the last section begins
	for n := range b {
		if _, err := ParseCheckpoint(b[:n]); !errors.Is(err, ErrMalformed) && n != last {
			t.Errorf("cut at byte %d: %v", n, err)
		}
	}
	if _, err := ParseCheckpoint(append(bytes.Clone(b), b[last:]...)); !errors.Is(err, ErrMalformed) {
		t.Errorf("a repeated section: %v", err)
	}
	if _, err := ParseCheckpoint(append(b, byte(len(sections)), 0, 0, 0, 0)); !errors.Is(err, ErrNewer) {
		t.Errorf("an unknown section: %v", err)
	}
}

// However often Settled rises, a tombstone is never purged early, and not much late.
func TestSettledMarks(t *testing.T) {
	const retention, every = 100_000, 100
	var s CompactionState
	for now := id.Timestamp(every); now < 5*retention; now += every {
		before := s
		shared := append([]SettledMark(nil), s.Marks...)
		settled := id.Offset(now) // so that an offset is the time at which it settled
		s.Advance(CompactionPoint{Through: settled, Settled: settled, Purged: s.Purgeable(now, retention)}, now)
		age := now - id.Timestamp(s.Purged)
		if s.Purged > 0 && age < retention || age > retention*5/4 || len(s.Marks) > maxSettledMarks {
			t.Fatalf("at %d ms: purged to %d, with %d marks", now, s.Purged, len(s.Marks))
		}
		if !cmp.Equal(before.Marks, shared) {
			t.Fatal("the marks of an earlier checkpoint were modified")
		}
	}
}
