package tier

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"flag"
	"hash/crc32"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

var update = flag.Bool("update", false, "rewrite the golden files")

var testLocation = Location{Bucket: "s3://b/p", Partition: id.Partition{Topic: 9, Number: 2}}

func listed(name Name, first, next id.Offset) Segment {
	s := Segment{Upload: name}
	s.First, s.Next, s.Newest, s.Size, s.FooterSize = first, next, id.Timestamp(1000+next), 5000, 100
	s.ID[0] = byte(name.Attempt)
	return s
}

// sampleManifest has the offsets from 5 to 40, with a gap from 20 to 30.
func sampleManifest() *Manifest {
	return &Manifest{Partition: testLocation.Partition, Name: Name{3, 2}, Start: 5, End: 40, Segments: []Segment{
		listed(Name{2, 1}, 0, 10), listed(Name{2, 3}, 10, 20), listed(Name{3, 1}, 30, 40),
	}}
}

// If these files change, data written by earlier versions cannot be read.
func TestGoldenFiles(t *testing.T) {
	m := sampleManifest()
	data, state := m.Encode()
	for name, got := range map[string]string{
		"manifest.golden": testLocation.ManifestKey(m.Name) + "\n" + testLocation.SegmentKey(m.Name) + "\n" + hex.Dump(data),
		"state.golden":    hex.Dump(state.AppendTo(nil)),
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
	if parsed, s, err := ParseManifest(data); err != nil || !cmp.Equal(parsed, m) || s != state {
		t.Errorf("got %+v, %+v, %v, want %+v, %+v", parsed, s, err, m, state)
	}
	if parsed, err := ParseState(state.AppendTo(nil)); err != nil || parsed != state {
		t.Errorf("got %+v, %v, want %+v", parsed, err, state)
	}
	if state.Bytes != 15000 || state.Segments != 3 || state.FirstEnd != 10 || state.Newest != 1040 {
		t.Errorf("wrong summary: %+v", state)
	}
}

func TestEveryManifestByteIsChecked(t *testing.T) {
	data, _ := sampleManifest().Encode()
	for i := range data {
		flipped := bytes.Clone(data)
		flipped[i] ^= 0x10
		for _, b := range [][]byte{flipped, data[:i]} {
			if _, _, err := ParseManifest(b); !errors.Is(err, ErrCorrupt) {
				t.Fatalf("byte %d of %d: got %v, want ErrCorrupt", i, len(b), err)
			}
		}
	}
}

func withChecksum(b []byte) []byte {
	if b = bytes.Clone(b); len(b) >= 8 {
		binary.LittleEndian.PutUint32(b[4:], crc32.Checksum(b[8:], castagnoli))
	}
	return b
}

func TestNewerManifestVersion(t *testing.T) {
	data, _ := sampleManifest().Encode()
	data[8]++
	if _, _, err := ParseManifest(withChecksum(data)); !errors.Is(err, compaction.ErrVersion) {
		t.Errorf("got %v, want ErrVersion", err)
	}
}

func TestInvalidManifests(t *testing.T) {
	for name, change := range map[string]func(*Manifest){
		"overlap":         func(m *Manifest) { m.Segments[1].First = 9 },
		"beyond the end":  func(m *Manifest) { m.End = 39 },
		"below the start": func(m *Manifest) { m.Start = 10 },
		"only a footer":   func(m *Manifest) { m.Segments[0].Size = 100 },
		"negative start":  func(m *Manifest) { m.Start = -1 },
	} {
		m := sampleManifest()
		change(m)
		data, _ := m.Encode()
		if _, _, err := ParseManifest(data); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: got %v, want ErrCorrupt", name, err)
		}
	}
}

func FuzzParseManifest(f *testing.F) {
	data, _ := sampleManifest().Encode()
	f.Add(data)
	f.Fuzz(func(t *testing.T, b []byte) {
		b = withChecksum(b)
		if m, _, err := ParseManifest(b); err == nil {
			if again, _ := m.Encode(); !bytes.Equal(again, b) {
				t.Errorf("%x is encoded as %x", b, again)
			}
		}
	})
}

func FuzzParseState(f *testing.F) {
	_, state := sampleManifest().Encode()
	f.Add(state.AppendTo(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if s, err := ParseState(b); err == nil && (s.IsZero() || !bytes.Equal(s.AppendTo(nil), b)) {
			t.Errorf("%x is decoded as %+v", b, s)
		}
	})
}
