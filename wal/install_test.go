package wal

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys/fsystest"
)

// installCase is a log, the snapshot that replaces it, and what is expected before and after.
type installCase struct {
	*bench
	log   *Log
	story *story
	old   partitions.Recovered
	write partitions.Write
}

// installCases are built for each test: a snapshot far ahead of the log, one within an uncommitted
// suffix, one just before the first index of an existing segment, and one for an empty log.
var installCases = map[string]func(t *testing.T, options Options) *installCase{
	"ahead": func(t *testing.T, options Options) *installCase {
		b, l, s := longLog(t, options)
		return newInstallCase(b, l, s, s.next+500)
	},
	"within": func(t *testing.T, options Options) *installCase {
		options.SegmentBytes = 2048
		b := newBench(t, options)
		l, s := b.open(), newStory()
		s.commit(t, l, s.empty())
		committed := s.state(s.next - 1)
		s.term = 2
		for range 12 {
			must(t, l.Append([]partitions.Write{{Entries: s.batches(4, 400)}}))
			must(t, l.Sync())
		}
		committed.Term = 2
		must(t, l.Append([]partitions.Write{{HardState: committed, Changed: true}}))
		must(t, l.Sync())
		return newInstallCase(b, l, s, l.segments[4].first-1)
	},
	"empty": func(t *testing.T, options Options) *installCase {
		b := newEmptyBench(t, options)
		return newInstallCase(b, b.open(), &story{next: 1}, 700)
	},
}

func newInstallCase(b *bench, l *Log, s *story, index id.Index) *installCase {
	c := initialCheckpoint()
	c.Index, c.Term, c.NextOffset, c.LogStart = index, 8, 3000, 2000
	old := l.Recovered()
	old.HardState, old.Last = l.state, l.last
	return &installCase{bench: b, log: l, story: s, old: old, write: partitions.Write{
		Snapshot: &c, HardState: partitions.HardState{Term: 9, Vote: 3, Commit: index}, Changed: true,
	}}
}

// checkReplaced checks that the log is the new one, and can be written and read.
func (s *installCase) checkReplaced(t *testing.T, l *Log) {
	t.Helper()
	c := s.write.Snapshot
	want := partitions.Recovered{
		HardState: s.write.HardState, Replica: testReplica, Base: c, Newest: c, First: c.Index + 1, Last: c.Index, Durable: c.Index,
	}
	if diff := cmp.Diff(want, l.Recovered()); diff != "" {
		t.Fatalf("recovered (-want +got):\n%s", diff)
	}
	s.checkAppend(t, l)
}

// checkAppend writes after the snapshot and reads.
func (s *installCase) checkAppend(t *testing.T, l *Log) {
	t.Helper()
	c := s.write.Snapshot
	behind := &story{next: c.Index + 1, term: 9, offset: c.NextOffset}
	must(t, l.Append([]partitions.Write{{Entries: append([]partitions.Entry{behind.empty()}, behind.batches(20, 300)...)}}))
	must(t, l.Sync())
	entries, err := l.Entries(c.Index+1, behind.next, 1<<20)
	must(t, err)
	if diff := cmp.Diff(lines(behind.entries), lines(entries)); diff != "" {
		t.Fatalf("entries (-want +got):\n%s", diff)
	}
	batches, err := l.ReadBatches(c.NextOffset, behind.offset, 1<<20)
	if err != nil || len(batches) != 20 || !bytes.Equal(batches[0], behind.entries[1].Payload) {
		t.Fatalf("%d batches, %v", len(batches), err)
	}
	_, err = l.ReadBatches(c.NextOffset-1, behind.offset, 1)
	wantErr(t, err, partitions.ErrOffsetOutOfRange)
	_, err = l.Entries(c.Index, behind.next, 1)
	wantErr(t, err, ErrRange)
	if sum := size(t, s.bench); l.Size().Bytes != sum {
		t.Fatalf("the log says %d bytes, its files have %d", l.Size().Bytes, sum)
	}
	var names []string
	for name := range readFiles(t, s.replicaPath()) {
		if len(name) != 20 || format.SegmentNames([]string{name})[0] <= c.Index {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	if diff := cmp.Diff([]string{format.BaseName(c.Index), format.HardStateName}, names); diff != "" {
		t.Fatalf("files (-want +got):\n%s", diff)
	}
}

// checkUnchanged checks that the log is the old one, and can be written.
func (s *installCase) checkUnchanged(t *testing.T, l *Log) {
	t.Helper()
	got := l.Recovered()
	got.Durable, got.Terms = s.old.Durable, s.old.Terms
	s.old.Newest = got.Newest // longLog saved one meanwhile
	if diff := cmp.Diff(s.old, got); diff != "" {
		t.Fatalf("recovered (-want +got):\n%s", diff)
	}
	if got.Newest != nil && got.Newest.Index > got.Last {
		t.Fatalf("checkpoint %d beside a log that ends at %d", got.Newest.Index, got.Last)
	}
	if s.story.next > 1 {
		s.story.check(t, l)
		copied := *s.story
		copied.entries = slices.Clone(copied.entries)
		copied.term = 9
		copied.commit(t, l, copied.batches(3, 100)...)
		copied.check(t, l)
	}
	for name := range readFiles(t, s.replicaPath()) {
		if strings.HasPrefix(name, format.SnapshotPrefix) {
			t.Fatalf("%s is still there", name)
		}
	}
}

func TestInstall(t *testing.T) {
	for name, begin := range installCases {
		for _, end := range []string{"closed", "killed", "rested"} {
			t.Run(name+" "+end, func(t *testing.T) {
				s := begin(t, Options{})
				must(t, s.log.Append([]partitions.Write{s.write}))
				must(t, s.log.Sync())
				if end == "rested" {
					must(t, s.log.Rest())
				}
				if end == "killed" {
					s.restart()
				} else {
					must(t, s.log.Close())
				}
				l := s.open()
				s.checkReplaced(t, l)
				must(t, l.Close())
				must(t, s.open().Close())
			})
		}
		t.Run(name+" and written on", func(t *testing.T) {
			s := begin(t, Options{})
			must(t, s.log.Append([]partitions.Write{s.write}))
			s.checkAppend(t, s.log)
			for place := range format.SlotCount {
				slot, ok, err := format.ParseSlot(readFiles(t, s.replicaPath())[format.HardStateName][place*format.SlotBlock:][:format.SlotBytes])
				if err != nil || !ok || slot.Phase != PhaseBegun {
					t.Fatalf("slot %d (%v, %v) would have this log wiped: %+v", place, ok, err, slot)
				}
			}
			s.restart()
			got := s.open().Recovered()
			if c := s.write.Snapshot; got.Damage != nil || got.Last != c.Index+21 || cmp.Diff(c, got.Newest) != "" || got.HardState != s.write.HardState {
				t.Fatalf("recovered %+v", got)
			}
		})
	}
}

// TestInstallOrder: nothing of the old log is removed before the slot is durable, and PhaseBegun is
// not set before the names are.
func TestInstallOrder(t *testing.T) {
	sys := &fsystest.Faulty{}
	s := installCases["ahead"](t, Options{system: sys})
	sys.Trace = nil
	must(t, s.log.Append([]partitions.Write{s.write}))
	want := []string{
		"close",                                       // of the old segment
		"write", "fsync", "rename", "fsync directory", // the snapshot
		"write", "fsync", "write", // the slot, and the scratch slot
		"remove",                    // of the old log, file by file
		"rename", "fsync directory", // the snapshot becomes the base
		"write", "fsync", "rename", "fsync directory", // the new hard state file
	}
	if diff := cmp.Diff(want, slices.Compact(sys.Trace)); diff != "" {
		t.Fatalf("operations (-want +got):\n%s", diff)
	}
}

// TestInstallAmongWrites: within one Append, writes before the snapshot are replaced, and later
// ones follow it.
func TestInstallAmongWrites(t *testing.T) {
	for name, begin := range installCases {
		s := begin(t, Options{})
		behind := &story{next: s.write.Snapshot.Index + 1, term: 9, offset: s.write.Snapshot.NextOffset}
		s.write.Entries = behind.batches(3, 100)
		s.write.HardState.Commit = behind.next - 1
		var writes []partitions.Write
		if s.story.next > 1 {
			writes = append(writes, partitions.Write{Entries: s.story.batches(2, 100), HardState: partitions.HardState{Term: 8, Vote: 8, Commit: 1}, Changed: true})
		}
		after := partitions.Write{Entries: behind.batches(2, 100)}
		must(t, s.log.Append(append(writes, s.write, after)))
		must(t, s.log.Sync())
		s.restart()
		l := s.open()
		got := l.Recovered()
		if got.Damage != nil || got.First != s.write.Snapshot.Index+1 || got.Last != behind.next-1 || got.HardState != s.write.HardState {
			t.Fatalf("%s: recovered %+v", name, got)
		}
		entries, err := l.Entries(got.First, behind.next, 1<<20)
		must(t, err)
		if diff := cmp.Diff(lines(behind.entries), lines(entries)); diff != "" {
			t.Fatalf("entries (-want +got):\n%s", diff)
		}
	}
}

// TestInstallInterrupted opens every state that a kill or a power loss between two steps can leave.
func TestInstallInterrupted(t *testing.T) {
	testenv.Long(t)
	for name, begin := range installCases {
		t.Run(name, func(t *testing.T) {
			sys := &fsystest.Faulty{}
			s := begin(t, Options{system: sys})
			var states []map[string][]byte
			sys.Watch = func(string) { states = append(states, readFiles(t, s.replicaPath())) }
			must(t, s.log.Append([]partitions.Write{s.write}))
			sys.Watch = nil
			states = append(states, readFiles(t, s.replicaPath()))
			must(t, s.log.Close())
			if len(states) < 9 {
				t.Fatalf("only %d steps", len(states))
			}
			c := s.write.Snapshot
			var before, during map[string][]byte
			for i, files := range states {
				phase := s.openState(t, fmt.Sprintf("step %d", i), files)
				if phase != PhaseInstalling && files[format.SnapshotName(c.Index)] != nil {
					before = files
				}
				if phase == PhaseInstalling && during == nil {
					during = files
				}
			}
			s.tearSlots(t, before, during)
			s.undoNames(t, during)
		})
	}
}

// openState opens a state of the directory, which must be the old log or the new one, according to
// its hard state.
func (s *installCase) openState(t *testing.T, what string, files map[string][]byte) Phase {
	t.Helper()
	s.put(t, files)
	slot, err := format.ParseSlots(files[format.HardStateName])
	must(t, err)
	l, err := s.directory.Open(testPartition, testReplica)
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	if slot.Phase == PhaseInstalling || slot.HardState == s.write.HardState {
		s.checkReplaced(t, l.(*Log))
	} else {
		s.checkUnchanged(t, l.(*Log))
	}
	must(t, l.Close())
	return slot.Phase
}

// put creates a state of the directory, as a new process would find it.
func (s *installCase) put(t *testing.T, files map[string][]byte) {
	t.Helper()
	must(t, os.RemoveAll(s.replicaPath()))
	must(t, os.Mkdir(s.replicaPath(), 0o750))
	for name, bytes := range files {
		must(t, os.WriteFile(filepath.Join(s.replicaPath(), name), bytes, 0o640))
	}
	s.restart()
}

// tearSlots combines the hard states from before and during the installation, with each slot old,
// new or torn. The previous durable slot is never written.
func (s *installCase) tearSlots(t *testing.T, before, during map[string][]byte) {
	t.Helper()
	old, fresh := before[format.HardStateName], during[format.HardStateName]
	kinds := 1
	for range format.SlotCount {
		kinds *= 3
	}
	for kind := range kinds {
		b := bytes.Clone(old)
		for place, k := 0, kind; place < format.SlotCount; place, k = place+1, k/3 {
			at := place * format.SlotBlock
			switch k % 3 {
			case 1:
				copy(b[at:at+format.SlotBlock], fresh[at:at+format.SlotBlock])
			case 2:
				if !bytes.Equal(old[at:at+format.SlotBlock], fresh[at:at+format.SlotBlock]) {
					copy(b[at+format.SlotBytes/2:at+format.SlotBytes], fresh[at+format.SlotBytes/2:])
				}
			}
		}
		files := maps.Clone(before)
		files[format.HardStateName] = b
		s.openState(t, fmt.Sprintf("slots %d", kind), files)
	}
}

// undoNames undoes any subset of the name changes that were not fsynced yet.
func (s *installCase) undoNames(t *testing.T, during map[string][]byte) {
	t.Helper()
	c := s.write.Snapshot
	var old []string
	for name := range during {
		if name != format.HardStateName && name != format.SnapshotName(c.Index) {
			old = append(old, name)
		}
	}
	slices.Sort(old)
	masks := []uint64{0, 0x5555555555555555, 0xAAAAAAAAAAAAAAAA, 0xFFFF, ^uint64(0)}
	for i := range old {
		masks = append(masks, 1<<i, ^uint64(0)-1<<i)
	}
	for _, left := range masks {
		for kind := range 4 {
			files := maps.Clone(during)
			for i, name := range old {
				if left&(1<<i) == 0 {
					delete(files, name)
				}
			}
			if kind&1 != 0 {
				files[format.BaseName(c.Index)] = files[format.SnapshotName(c.Index)]
				delete(files, format.SnapshotName(c.Index))
			}
			if kind&2 != 0 {
				files[format.SegmentName(c.Index+1)] = nil
			}
			s.openState(t, fmt.Sprintf("left %x, kind %d", left, kind), files)
		}
	}
}

// TestInstallDamaged: if the old log was given up and the snapshot is corrupt, the open fails and
// changes nothing.
func TestInstallDamaged(t *testing.T) {
	sys := &fsystest.Faulty{}
	s := installCases["ahead"](t, Options{system: sys})
	var during map[string][]byte
	sys.Watch = func(string) {
		files := readFiles(t, s.replicaPath())
		if slot, err := format.ParseSlots(files[format.HardStateName]); err == nil && slot.Phase == PhaseInstalling && during == nil {
			during = files
		}
	}
	must(t, s.log.Append([]partitions.Write{s.write}))
	must(t, s.log.Close())
	sys.Watch = nil
	for _, spoil := range []func(files map[string][]byte, name string){
		func(files map[string][]byte, name string) { files[name][30] ^= 1 },
		func(files map[string][]byte, name string) { files[name] = files[name][:10] },
		func(files map[string][]byte, name string) { delete(files, name) },
	} {
		files := maps.Clone(during)
		name := format.SnapshotName(s.write.Snapshot.Index)
		files[name] = bytes.Clone(files[name])
		spoil(files, name)
		s.put(t, files)
		_, err := s.directory.Open(testPartition, testReplica)
		wantErr(t, err, partitions.ErrDamaged)
		if diff := cmp.Diff(files, readFiles(t, s.replicaPath())); diff != "" {
			t.Fatalf("files (-before +after):\n%s", diff)
		}
	}
}

// TestDamagedEndIsNoInstall: a checkpoint beyond the last entry means that the log lost its end,
// never that it may be erased.
func TestDamagedEndIsNoInstall(t *testing.T) {
	b, l, s := longLog(t, Options{})
	must(t, l.Close())
	must(t, os.Truncate(filepath.Join(b.replicaPath(), format.SegmentName(l.segments[len(l.segments)-1].first)), 0))
	must(t, os.Remove(filepath.Join(b.replicaPath(), format.SegmentName(l.segments[len(l.segments)-2].first))))
	before := readFiles(t, b.replicaPath())
	got := b.open().Recovered()
	if got.Damage == nil || got.Damage.Kind != partitions.DamageAmnesia || got.Newest.Index != s.next-1 {
		t.Fatalf("recovered %+v", got)
	}
	if diff := cmp.Diff(before, readFiles(t, b.replicaPath())); diff != "" {
		t.Fatalf("files (-before +after):\n%s", diff)
	}
}

// TestInstallFails fails each operation of an installation in turn, and then reopens the log in
// this process or the next. The operations that finish the installation are failed too.
func TestInstallFails(t *testing.T) {
	testenv.Long(t)
	for name, begin := range installCases {
		for mode := range repetitions(8, 2) {
			after, restart, twice := mode&1 != 0, mode&2 != 0, mode&4 != 0
			for failAt := 1; ; failAt++ {
				sys := &fsystest.Faulty{After: after}
				s := begin(t, Options{system: sys})
				sys.FailAt = sys.Count + failAt
				err := s.log.Append([]partitions.Write{s.write})
				reached := sys.Count >= sys.FailAt
				sys.FailAt = 0
				if !reached {
					must(t, err)
					if failAt < 8 {
						t.Fatalf("only %d operations", failAt)
					}
					break
				}
				wantErr(t, err, fsystest.ErrDisk)
				wantErr(t, s.log.Sync(), partitions.ErrPoisoned)
				_ = s.log.Close()
				if restart {
					s.restart()
				}
				s.reopen(t, fmt.Sprintf("%s, mode %d, operation %d", name, mode, failAt), sys, twice)
			}
		}
	}
}

// reopen opens the log after a failure. The open itself may fail several times, at any operation.
func (s *installCase) reopen(t *testing.T, what string, sys *fsystest.Faulty, twice bool) {
	t.Helper()
	slot, err := format.ParseSlots(readFiles(t, s.replicaPath())[format.HardStateName])
	must(t, err)
	replaced := slot.Phase == PhaseInstalling || slot.HardState == s.write.HardState
	for failAt := 1; twice && failAt < 6; failAt++ {
		sys.FailAt = sys.Count + failAt
		l, err := s.directory.Open(testPartition, testReplica)
		if err == nil {
			_ = l.Close()
		}
		sys.FailAt = 0
		if err != nil && !errors.Is(err, fsystest.ErrDisk) {
			t.Fatalf("%s: %v", what, err)
		}
	}
	l, err := s.directory.Open(testPartition, testReplica)
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	if replaced {
		s.checkReplaced(t, l.(*Log))
	} else {
		s.checkUnchanged(t, l.(*Log))
	}
	must(t, l.Close())
}

// TestReadersBesideInstall: a concurrent reader gets the old records, or the error that they are
// gone.
func TestReadersBesideInstall(t *testing.T) {
	s := installCases["ahead"](t, Options{})
	stop := readBeside(t, s.log, s.story, partitions.ErrOffsetOutOfRange, func() {})
	must(t, s.log.Append([]partitions.Write{s.write}))
	stop()
}
