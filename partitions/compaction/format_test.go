package compaction

import (
	"bytes"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// sample returns a manifest with one segment of several blocks, and that segment's bytes. It holds
// offsets 1, 3, 4, 16 and 17, with a gap from 5 to 15.
func sample(t testing.TB) (*Manifest, []byte) {
	log, files := new(memLog), newMemFiles()
	log.put(t, "a", "1", "b", "2", "c", "3")
	log.put(t, "a", "-", "d", "a value that does not fit into the first block")
	log.gap(10)
	log.put(t, "c", "4", "c", "5")
	log.append(t, style{term: 1}, batch.Record{Timestamp: -1, Key: []byte("e"), Value: []byte{}})
	m := runPass(t, Options{Through: log.end, Purged: 2, Log: log, Files: files, Limits: Limits{BlockBytes: 128}})
	return m, files.segments[m.Segments[0].Name()]
}

// If these files change, data written by earlier versions cannot be read.
func TestGoldenFiles(t *testing.T) {
	m, segment := sample(t)
	for name, got := range map[string]string{
		"segment.golden":  m.Segments[0].Name() + "\n" + hex.Dump(segment),
		"manifest.golden": hex.Dump(m.AppendTo(nil)),
	} {
		path := filepath.Join("testdata", name)
		if *update {
			if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(path)
		if diff := cmp.Diff(string(want), got); err != nil || diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", name, err, diff)
		}
	}
	if parsed, err := ParseManifest(m.AppendTo(nil)); err != nil || !cmp.Equal(parsed, m) {
		t.Errorf("got %+v, %v, want %+v", parsed, err, m)
	}
}

func TestEveryByteIsChecked(t *testing.T) {
	m, segment := sample(t)
	checks := map[string]struct {
		file  []byte
		check func([]byte) error
	}{
		"segment":  {segment, func(b []byte) error { return Verify(bytes.NewReader(b), m.Segments[0]) }},
		"manifest": {m.AppendTo(nil), func(b []byte) error { _, err := ParseManifest(b); return err }},
	}
	for name, c := range checks {
		if err := c.check(c.file); err != nil {
			t.Fatal(err)
		}
		for i := range c.file {
			flipped := bytes.Clone(c.file)
			flipped[i] ^= 0x10
			if err := c.check(flipped); !errors.Is(err, ErrCorrupt) {
				t.Fatalf("%s with byte %d changed: %v", name, i, err)
			}
			if err := c.check(c.file[:i]); !errors.Is(err, ErrCorrupt) {
				t.Fatalf("%s cut at byte %d: %v", name, i, err)
			}
		}
	}
	other := m.Segments[0]
	other.ID[0]++
	if err := Verify(bytes.NewReader(segment), other); !errors.Is(err, ErrCorrupt) {
		t.Errorf("another segment's file: %v", err)
	}
}

// resumManifest and resumFooter recompute the checksum of changed bytes, so that the later checks
// run.
func resumManifest(b []byte) []byte {
	b = bytes.Clone(b)
	if len(b) >= 8 {
		le.PutUint32(b[4:], crc32.Checksum(b[8:], castagnoli))
	}
	return b
}

func resumFooter(b []byte) []byte {
	b = bytes.Clone(b)
	if len(b) >= trailerSize {
		if n := int(le.Uint32(b[len(b)-trailerSize:])); n >= trailerSize && n <= len(b) {
			le.PutUint32(b[len(b)-8:], crc32.Checksum(b[len(b)-n:len(b)-8], castagnoli))
		}
	}
	return b
}

func TestNewerVersions(t *testing.T) {
	m, segment := sample(t)
	b := m.AppendTo(nil)
	b[8]++
	if _, err := ParseManifest(resumManifest(b)); !errors.Is(err, ErrVersion) {
		t.Errorf("manifest: %v", err)
	}
	segment[len(segment)-12]++
	if err := Verify(bytes.NewReader(resumFooter(segment)), m.Segments[0]); !errors.Is(err, ErrVersion) {
		t.Errorf("segment: %v", err)
	}
}

func TestReads(t *testing.T) {
	m, segment := sample(t)
	file := bytes.NewReader(segment)
	x, err := ReadIndex(file, m.Segments[0])
	if err != nil {
		t.Fatal(err)
	}
	read := func(from id.Offset, maxBytes int) (spans string) {
		batches, err := x.ReadBatches(file, from, maxBytes)
		for _, b := range batches {
			h, _ := batch.ParseHeader(b)
			spans += fmt.Sprintf("[%d,%d)", h.BaseOffset, h.NextOffset())
		}
		if err != nil {
			return "error"
		}
		return spans
	}
	find := func(stamp id.Timestamp, from id.Offset) string {
		return fmt.Sprintln(x.FindTime(file, new(batch.Scanner), stamp, from))
	}
	check := func(what, got, want string) {
		t.Helper()
		if got != want {
			t.Errorf("%s: got %q, want %q", what, got, want)
		}
	}
	check("all", read(0, 1<<20), "[0,4)[4,5)[15,17)[17,18)")
	check("from a removed offset", read(2, 1), "[0,4)")
	check("from a gap", read(7, 1<<20), "[15,17)[17,18)")
	check("from the end", read(18, 1<<20), "")
	// Retention moves the log start to the result, which must not pass offsets that were only removed.
	check("the first record", find(0, 0), "0 1001 true <nil>\n")
	check("after an older record", find(1002, 0), "2 1003 true <nil>\n")
	check("from an offset", find(0, 4), "4 1004 true <nil>\n")
	check("no timestamp", find(2000, 0), "17 5000 true <nil>\n")
	check("too young", find(5001, 0), "0 0 false <nil>\n")

	segment[x.positions[1]+3]++
	check("up to a corrupt block", read(0, 1<<20), "[0,4)")
	check("a corrupt block", read(4, 1<<20), "error")
	check("after a corrupt block", read(5, 1<<20), "[15,17)[17,18)")
}

func FuzzParseManifest(f *testing.F) {
	m, _ := sample(f)
	f.Add(m.AppendTo(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		b = resumManifest(b)
		switch m, err := ParseManifest(b); {
		case err == nil && !bytes.Equal(m.AppendTo(nil), b):
			t.Fatalf("%x parses and encodes to %x", b, m.AppendTo(nil))
		case err != nil && !errors.Is(err, ErrCorrupt) && !errors.Is(err, ErrVersion):
			t.Fatal(err)
		}
	})
}

func FuzzReadSegment(f *testing.F) {
	_, segment := sample(f)
	f.Add(segment)
	f.Fuzz(func(t *testing.T, b []byte) {
		file := bytes.NewReader(resumFooter(b))
		x, err := ReadFooter(file, file.Size())
		if err == nil {
			_, readErr := x.ReadBatches(file, x.Segment.Next-1, 100)
			_, _, _, findErr := x.FindTime(file, new(batch.Scanner), 1003, 0)
			err = errors.Join(readErr, findErr, Verify(file, x.Segment))
		}
		if err != nil && !errors.Is(err, ErrCorrupt) && !errors.Is(err, ErrVersion) {
			t.Fatal(err)
		}
	})
}
