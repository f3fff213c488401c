package journal

import (
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// withinSize is a system that rejects writes beyond the end of a file.
type withinSize struct{ fsys.Disk }

func (s withinSize) WriteAt(f *os.File, b []byte, at int64) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if end := at + int64(len(b)); end > info.Size() {
		return fmt.Errorf("a write extends the file from %d to %d bytes", info.Size(), end)
	}
	return s.Disk.WriteAt(f, b, at)
}

// TestDirectWritesDoNotExtendJournal guards against the loss on ext4 that grow describes.
func TestDirectWritesDoNotExtendJournal(t *testing.T) {
	w, err := createJournal(fsys.Disk{}, t.TempDir(), 1, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	defer w.close()
	w.sys = withinSize{}
	for w.sizes[0] < w.fileBytes {
		if err := w.grow(0, w.sizes[0]+format.JournalBlock); err != nil {
			t.Fatal(err)
		}
	}
}

// lostMetadata is a system that can overwrite files durably, but not change their size.
type lostMetadata struct{ fsys.Disk }

func (lostMetadata) SyncFile(*os.File) error { return errors.New("the metadata is lost") }

func TestJournalGrowsOnlyIfItsSizeIsDurable(t *testing.T) {
	w, err := createJournal(fsys.Disk{}, t.TempDir(), 1, 1<<20)
	must(t, err)
	defer w.close()
	w.sys = lostMetadata{}
	if w.grow(0, w.sizes[0]+format.JournalBlock) == nil {
		t.Error("the journal has grown")
	}
}

func goldenJournal(t testing.TB) (state format.JournalState, files [2][]byte) {
	hard := partitions.HardState{Term: 0x2122232425262728, Vote: 0x3132333435363738, Commit: 0x4142434445464748}
	path := t.TempDir()
	w, err := createJournal(fsys.Disk{}, path, 0x0102030405060708, minJournalBytes/2)
	must(t, err)
	defer w.close()
	record := format.JournalRecord{Replica: 7, Sequence: 8, HardState: hard, Last: 9, Segment: 2, At: 0x1234}
	for range 2 {
		b := format.AppendRecordHeader(growAligned(nil, format.JournalBlock)[:format.GroupHeaderBytes], &record, 5)
		must(t, w.write(&group{bytes: append(b, "bytes"...), commits: []Commit{{at: format.GroupHeaderBytes}}}))
	}
	for i, name := range format.JournalNames {
		files[i], err = os.ReadFile(filepath.Join(path, name))
		must(t, err)
	}
	return format.JournalState{ID: 0x0102030405060708, Generation: 1}, files
}

func TestJournalGolden(t *testing.T) {
	state, files := goldenJournal(t)
	second := format.ParseJournal(state, files).Groups[1]
	golden(t, "journal", slices.Concat(files[1][:format.GroupHeaderBytes], files[1][second.At:second.End]))
	identity := format.Identity{Node: 0x0102030405060708, Cluster: 0x1112131415161718, Incarnation: 0x2122232425262728}
	identity.Journal = state
	golden(t, "identity-journal", identity.AppendTo(nil))
}

// FuzzJournalGroup replaces the body of a group and gives it a valid checksum.
func FuzzJournalGroup(f *testing.F) {
	state, files := goldenJournal(f)
	f.Add(files[1][2*format.JournalBlock+format.GroupHeaderBytes:][:2*format.RecordHeaderBytes+5], uint32(1), uint32(1))
	f.Fuzz(func(t *testing.T, body []byte, number, count uint32) {
		file := slices.Clone(files[1])
		group := file[2*format.JournalBlock:]
		group = group[:format.GroupHeaderBytes+copy(group[format.GroupHeaderBytes:], body)]
		format.GroupHeader{ID: state.ID, Generation: 1, Block: 2, Number: number, Count: count}.Seal(group)
		c := format.ParseJournal(state, [2][]byte{files[0], file})
		if len(c.Groups) == 0 || c.Groups[0].At != format.JournalBlock {
			t.Errorf("the first group was lost: %+v", c.Groups)
		}
	})
}

var update = flag.Bool("update", false, "rewrite testdata/*.hex")

// golden compares bytes with a file. A difference means that logs of earlier versions cannot be read any more.
func golden(t *testing.T, name string, b []byte) {
	t.Helper()
	path := filepath.Join("testdata", name+".hex")
	got := hex.Dump(b)
	if *update {
		must(t, os.WriteFile(path, []byte(got), 0o640))
	}
	want, err := os.ReadFile(path)
	must(t, err)
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Fatalf("%s (-want +got):\n%s", name, diff)
	}
}
