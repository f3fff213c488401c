package wal

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

var goldenTerms = termStarts{{Index: 2, Term: 3}, {Index: 0x0102030405060708, Term: 0x1112131415161718}}

func TestTermsGolden(t *testing.T) {
	b := goldenTerms.encode(testReplica)
	golden(t, "terms", b)
	if got := parseTerms(b, testReplica); !slices.Equal(got, goldenTerms) {
		t.Errorf("decoded %v", got)
	}
	if parseTerms(b, testReplica+1) != nil {
		t.Error("accepted the file of another replica")
	}
	for bit := range 8 * len(b) {
		flipped := slices.Clone(b)
		flipped[bit/8] ^= 1 << (bit % 8)
		if parseTerms(flipped, testReplica) != nil || parseTerms(b[:bit/8], testReplica) != nil {
			t.Errorf("accepted a file that is flipped or cut at bit %d", bit)
		}
	}
}

// FuzzTerms corrects the checksum, so that the fuzzer reaches the fields behind it.
func FuzzTerms(f *testing.F) {
	f.Add(goldenTerms.encode(testReplica))
	f.Fuzz(func(t *testing.T, b []byte) {
		if b = slices.Clone(b); len(b) >= 8 {
			binary.LittleEndian.PutUint32(b[4:], format.Checksum(testReplica, b[8:]))
		}
		if terms := parseTerms(b, testReplica); terms != nil && !bytes.Equal(terms.encode(testReplica), b) {
			t.Fatalf("%x decodes to %v, which encodes differently", b, terms)
		}
	})
}

func (k *timedLog) termsPath() string { return filepath.Join(k.replicaPath(), termsName) }

// checkTerms compares the terms that the last opening found with those of the entries.
func (k *timedLog) checkTerms() {
	k.t.Helper()
	var want []partitions.TermStart
	for i, e := range k.entries {
		if i == 0 || e.Term != k.entries[i-1].Term {
			want = append(want, partitions.TermStart{Index: e.Index, Term: e.Term})
		}
	}
	if got := k.log.Recovered(); !slices.Equal(got.Terms, want) || got.Last != k.next-1 {
		k.t.Fatalf("found the terms %v up to entry %d, want %v up to %d", got.Terms, got.Last, want, k.next-1)
	}
}

// Elections, truncations, trims and snapshots, while the derived files are lost or go back in time.
func TestStoredTermsMatchTheEntries(t *testing.T) {
	t.Parallel()
	used := 0
	for seed := range uint64(8) {
		k, r := newTimedLog(t, SteadyStateLevel), rand.New(rand.NewPCG(seed, 1))
		var index, terms []byte
		for range 200 {
			k.directory.SetFeatureLevel(SteadyStateLevel)
			switch r.IntN(12) {
			default:
				k.randomStep(r, &index)
			case 0, 1:
				k.term++
				k.add(1, 2)
			case 2, 3:
				if len(k.entries) > 0 && k.entries[0].Index <= k.commit {
					must(t, k.log.SaveCheckpoint(k.baseAt(k.commit)))
				}
			case 4:
				must(t, k.log.Sync())
				k.reopen(func() {
					if current, _ := os.ReadFile(k.termsPath()); r.IntN(3) == 0 {
						must(t, os.WriteFile(k.termsPath(), terms, 0o640))
						terms = current
					}
				})
				k.checkTerms()
				k.checkSegments()
				used += int(min(k.log.termsFile.stored, 1))
			}
		}
		must(t, k.log.Close())
	}
	if used < 20 {
		t.Errorf("only %d openings used the file", used)
	}
}

func TestTermsWaitForTheFeatureLevel(t *testing.T) {
	k := newElectedLog(t, SteadyStateLevel-1)
	for _, level := range []id.Level{SteadyStateLevel - 1, SteadyStateLevel} {
		k.directory.SetFeatureLevel(level)
		must(t, k.log.Rest())
		if _, err := os.Stat(k.termsPath()); (err == nil) != (level == SteadyStateLevel) {
			t.Errorf("at level %d: %v", level, err)
		}
	}
}
