package wal

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/simulation/testenv"
	"troupe/wal/internal/fsys/fsystest"
)

// A resting log can be read, holds no descriptor for writing, and can be written again.
func TestRest(t *testing.T) {
	b := newBench(t, Options{})
	l, s := b.open(), newStory()
	s.commit(t, l, s.empty())
	for round := range 6 {
		if round%2 == 0 {
			s.commit(t, l, s.batches(3, 1000)...) // too little to roll
		} else {
			s.commit(t, l, s.batches(3, 40_000)...)
		}
		must(t, l.Append([]partitions.Write{{Entries: []partitions.Entry{s.batch(500)}}})) // not synced yet
		segments := l.Size().Segments
		rolls := l.segments[len(l.segments)-1].size > restBytes
		for range 2 { // a second Rest and Sync must not reopen the files
			must(t, l.Rest())
			must(t, l.Sync())
		}
		if l.tail != nil || l.durable != s.next-1 {
			t.Fatalf("round %d: tail %v, durable %d", round, l.tail, l.durable)
		}
		if now := l.Size().Segments; now != segments+map[bool]int{true: 1}[rolls] {
			t.Fatalf("round %d: %d segments, %d before, rolls %v", round, now, segments, rolls)
		}
		s.check(t, l)
		must(t, l.Append([]partitions.Write{{HardState: s.state(s.next - 1), Changed: true}})) // needs no segment
		must(t, l.Sync())
		if l.tail != nil {
			t.Fatal("a hard state woke the log")
		}
		if round == 3 { // a log that rests is killed
			b.restart()
			l = b.open()
		}
	}
	// A new leader truncates the log while it rests.
	must(t, l.Rest())
	s.next, s.term = s.next-2, 3
	s.entries = s.entries[:len(s.entries)-2]
	s.offset -= 4
	l.state.Commit = s.next - 1
	must(t, l.Append([]partitions.Write{{Entries: []partitions.Entry{s.empty()}}}))
	s.commit(t, l, s.batches(2, 100)...)
	s.check(t, l)
	must(t, l.Rest())
	must(t, l.Close())
	wantErr(t, l.Rest(), partitions.ErrClosed)
	l = b.open()
	s.check(t, l)
}

// TestRestFrontLeaves: with an empty last segment, all earlier segments can be dropped.
func TestRestFrontLeaves(t *testing.T) {
	b := newBench(t, Options{})
	l, s := b.open(), newStory()
	s.commit(t, l, s.batches(3, 40_000)...)
	c := s.baseAt(s.next - 1)
	must(t, l.SaveCheckpoint(c))
	must(t, l.Rest())
	end, err := l.FrontEnd(s.offset, s.next-1)
	if err != nil || end != s.next-1 {
		t.Fatalf("the front ends at %d (%v), want %d", end, err, s.next-1)
	}
	must(t, l.DropFront(c))
	b.restart()
	l = b.open()
	if got := l.Recovered(); got.Damage != nil || got.First != s.next || got.Last != s.next-1 {
		t.Fatalf("recovered %+v", got)
	}
	s.commit(t, l, s.batch(100))
	if got, err := l.Entries(s.next-1, s.next, 1); err != nil || got[0].Index != s.next-1 {
		t.Fatalf("entries %v (%v)", got, err)
	}
}

// TestRestFails: whichever operation fails, all acknowledged entries are there after reopening.
func TestRestFails(t *testing.T) {
	for _, after := range []bool{false, true} {
		for failAt := 1; ; failAt++ {
			sys := &fsystest.Faulty{After: after}
			b := newBench(t, Options{system: sys})
			l, s := b.open(), newStory()
			s.commit(t, l, s.batches(3, 40_000)...)
			sys.FailAt = sys.Count + failAt
			err := l.Rest()
			if err == nil {
				next := *s
				if err = l.Append([]partitions.Write{{Entries: []partitions.Entry{next.batch(10)}}}); err == nil {
					err = l.Sync()
				}
				if err == nil {
					*s = next
				}
			}
			reached := sys.Count >= sys.FailAt
			sys.FailAt = 0
			if !reached {
				must(t, err)
				if failAt < 4 {
					t.Fatalf("only %d operations", failAt)
				}
				break
			}
			wantErr(t, err, fsystest.ErrDisk)
			wantErr(t, l.Append(nil), partitions.ErrPoisoned)
			_ = l.Close()
			l = b.open()
			if got := l.Recovered(); got.Damage != nil || got.Last < s.next-1 {
				t.Fatalf("operation %d: recovered %+v", failAt, got)
			}
			must(t, l.Close())
		}
	}
}

// TestRestHoldsNothing counts descriptors: a resting log has none, even after a vote or a new
// commit index.
func TestRestHoldsNothing(t *testing.T) {
	b := newBench(t, Options{})
	l, s := b.open(), newStory()
	held := func(want int, when string) {
		t.Helper()
		if got := descriptors(t, b.replicaPath()); got != want {
			t.Fatalf("%s: %d descriptors, want %d", when, got, want)
		}
	}
	held(0, "opened")
	s.commit(t, l, s.batches(3, 40_000)...)
	held(2, "written to")
	must(t, l.Rest())
	held(0, "resting")
	must(t, l.Append([]partitions.Write{{HardState: partitions.HardState{Term: 1, Vote: testReplica, Commit: s.next - 2}, Changed: true}}))
	must(t, l.Sync())
	held(0, "told of a commit")
	must(t, l.Append([]partitions.Write{{HardState: partitions.HardState{Term: 2, Vote: testReplica, Commit: s.next - 2}, Changed: true}}))
	must(t, l.Sync())
	held(1, "having voted")
	must(t, l.Rest())
	held(0, "resting again")
	must(t, l.Close())
	l = b.open()
	if got := l.Recovered().HardState.Term; got != 2 {
		t.Fatalf("term %d, want 2", got)
	}
	s.check(t, l)
}

// descriptors counts this process's descriptors for files below a directory. It ignores others,
// because the garbage collector may close the abandoned logs of other tests at any time.
func descriptors(t *testing.T, path string) (n int) {
	t.Helper()
	all, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		testenv.Unsupported(t, "descriptors cannot be counted here")
	}
	for _, fd := range all {
		if name, _ := os.Readlink(filepath.Join("/proc/self/fd", fd.Name())); strings.HasPrefix(name, path+"/") {
			n++
		}
	}
	return n
}
