package wal

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/offline"
)

// compactedScene is a log that was compacted twice and trimmed. It has entries on both sides of its
// compacted end.
type compactedScene struct {
	*keyedLog
	stored        map[string][]byte
	olderManifest []byte
	segments      []string // the compacted ones
	through       id.Offset
	base          *partitions.Checkpoint
	records       []keyedRecord // that it serves
}

func newCompactedScene(t testing.TB) *compactedScene {
	s := &compactedScene{keyedLog: newKeyedLog(t, Options{})}
	s.produce(8)
	s.compact()
	s.olderManifest = s.files()[format.ManifestName]
	s.produce(20)
	s.choosePoint()
	s.produce(10)
	must(t, s.finish())
	must(t, s.log.Close())
	s.log = s.open()
	m := s.manifest()
	s.stored, s.through, s.base, s.records = s.files(), m.Through, s.log.Recovered().Base, compactedAs(s.history, m)
	for _, segment := range m.Segments {
		s.segments = append(s.segments, segment.Name())
	}
	if len(s.segments) < 3 || s.base.RequiredEnd == 0 || s.base.NextOffset >= m.Through || m.Purged == 0 {
		t.Fatalf("manifest %+v, base %+v", m, s.base)
	}
	return s
}

// TestOpenWithCompactedDamage checks that opening reports the damage, removes nothing, and never
// serves a jump in place of the lost records.
func TestOpenWithCompactedDamage(t *testing.T) {
	t.Parallel()
	s := newCompactedScene(t)
	segment, base := s.segments[1], format.BaseName(s.base.Index)
	for name, changed := range map[string]map[string][]byte{
		"missing manifest":               {format.ManifestName: nil},
		"empty manifest":                 {format.ManifestName: {}},
		"corrupt manifest":               {format.ManifestName: corrupt("flip", s.stored[format.ManifestName], 40)},
		"older manifest":                 {format.ManifestName: s.olderManifest},
		"missing segment":                {segment: nil},
		"short segment":                  {segment: s.stored[segment][:100]},
		"missing manifest, corrupt base": {format.ManifestName: nil, base: []byte("corrupt")},
		"missing manifest, missing base": {format.ManifestName: nil, base: nil},
	} {
		s.put(with(s.stored, with(changed, map[string][]byte{"compacted-unlisted": []byte("kept")})))
		before := s.files()
		if d := s.reopen(); d == nil || d.Kind != partitions.DamageHole {
			t.Fatalf("%s: damage %+v", name, d)
		}
		got, gaps, err := readRecords(s.log, 0, s.end())
		if !errors.Is(err, partitions.ErrDamaged) || len(gaps) > 0 || !slices.Equal(got, s.records[:len(got)]) {
			t.Fatalf("%s: read %v with gaps %v and error %v", name, got, gaps, err)
		}
		if got, _, err := readRecords(s.log, s.through, s.end()); err != nil || !slices.Equal(got, within(s.records, s.through, s.end())) {
			t.Fatalf("%s: read %v above the compacted end, error %v", name, got, err)
		}
		must(t, s.log.Close())
		if !maps.EqualFunc(before, s.files(), bytes.Equal) {
			t.Fatalf("%s: opening changed the files", name)
		}
	}
}

// TestOpenWithoutBase checks that the log's own first offset takes the place of a lost RequiredEnd.
func TestOpenWithoutBase(t *testing.T) {
	t.Parallel()
	for _, above := range []int{0, 3} { // batches above the compacted end
		k := newKeyedLog(t, Options{})
		k.produce(8)
		k.compact()
		older := k.files()
		k.produce(8)
		k.compact()
		base := format.BaseName(k.log.begin - 1)
		k.replica.Compaction().Tick(k.now, true) // an entry and a checkpoint after the base
		must(t, k.settle())
		k.produce(above)
		files := k.files()
		outdated := with(older, files) // with all the segments that it lists
		outdated[format.ManifestName] = older[format.ManifestName]
		for name := range outdated {
			if files[name] == nil && !bytes.HasPrefix([]byte(name), []byte("compacted-")) {
				delete(outdated, name)
			}
		}
		for _, content := range [][]byte{nil, []byte("corrupt")} {
			k.put(with(files, map[string][]byte{base: content}))
			o, i := k.inspect()
			must(t, o.Close())
			if d := k.reopen(); d != nil || i.Health() != offline.HealthSpare {
				t.Fatalf("base %q: damage %+v, findings %+v", content, d, i.Findings)
			}
			k.check("without a base", 0)

			k.put(with(outdated, map[string][]byte{base: content}))
			o, i = k.inspect()
			must(t, o.Close())
			if d := k.reopen(); d == nil || i.Health() != offline.HealthHole {
				t.Fatalf("base %q and an older manifest: damage %+v, findings %+v", content, d, i.Findings)
			}
		}
	}
}

// The checkpoint at the same entry takes the place of a lost base, and is sent to new replicas.
func TestCopyOfALostBaseRequiresTheCompactedSegments(t *testing.T) {
	t.Parallel()
	k := newKeyedLog(t, Options{})
	k.produce(8)
	k.compact()
	files, index := k.files(), k.log.begin-1
	base, err := format.ParseCheckpoint(files[format.BaseName(index)], testReplica)
	must(t, err)
	want := base.RequiredEnd
	base.RequiredEnd = 0
	files[format.CheckpointName(index)] = format.AppendCheckpoint(nil, testReplica, base)
	for _, content := range [][]byte{nil, []byte("corrupt")} {
		k.put(with(files, map[string][]byte{format.BaseName(index): content}))
		if d := k.reopen(); d != nil || want == 0 || k.log.Recovered().Base.RequiredEnd != want {
			t.Errorf("base %q: damage %+v, and %+v lacks the required end %d", content, d, k.log.Recovered().Base, want)
		}
	}
}

// TestCompactedLookups compares FindTime, StartKeeping and Size with a model, while the log still
// has the compacted entries and after they are trimmed.
func TestCompactedLookups(t *testing.T) {
	t.Parallel()
	k := newKeyedLog(t, Options{})
	for _, above := range []int{0, 2, 30} {
		k.produce(25)
		k.choosePoint()
		k.produce(above)
		must(t, k.runJob())
		k.checkLookups()
		must(t, k.settle())
		k.checkLookups()
		must(t, k.log.Close())
		k.log = k.open()
		k.checkLookups()
		k.lead()
	}
}

func (k *keyedLog) checkLookups() {
	k.t.Helper()
	var stored int64
	for _, b := range k.files() {
		stored += int64(len(b))
	}
	temp, err := k.log.Compacted().Create()
	must(k.t, err)
	defer temp.Discard()
	must(k.t, temp.Append(make([]byte, 10_000)))
	if size := k.log.Size(); size.Bytes != stored || size.Segments != len(k.log.segments)+len(k.manifest().Segments) {
		k.t.Fatalf("size %+v, but the files have %d bytes", size, stored)
	}
	k.check("lookups", 0)
	k.checkFindTime()
	k.checkStartKeeping()
}

// checkFindTime expects an offset from which a consumer first reads the record that matches or, above
// the compacted end, its batch.
func (k *keyedLog) checkFindTime() {
	k.t.Helper()
	through, records := k.manifest().Through, compactedAs(k.history, k.manifest())
	for _, from := range []id.Offset{0, 31, through - 1, through} {
		for t := k.history[0].Time - 9; t <= k.now.Time+1; t++ {
			n := slices.IndexFunc(records, func(r keyedRecord) bool { return r.Offset >= from && r.Time >= t })
			at, stamp, found, err := k.log.FindTime(t, from, k.end())
			must(k.t, err)
			if found != (n >= 0) {
				k.t.Fatalf("time %d from offset %d: found is %v", t, from, found)
			}
			if !found {
				continue
			}
			want := records[n]
			if want.Offset >= through {
				want.Offset, want.Time = want.Offset/3*3, stamp
			}
			if at < from || at > want.Offset || len(within(records, at, want.Offset)) > 0 || stamp != want.Time {
				k.t.Fatalf("time %d from offset %d: offset %d with time %d, want %+v", t, from, at, stamp, want)
			}
		}
	}
}

// checkStartKeeping counts the bytes that a consumer reads: at least the limit stay, and little more.
func (k *keyedLog) checkStartKeeping() {
	k.t.Helper()
	var headers []batch.Header
	for from := id.Offset(0); from < k.end(); {
		batches, err := k.log.ReadBatches(from, k.end(), 1)
		must(k.t, err)
		h, _ := batch.ParseHeader(batches[0])
		headers, from = append(headers, h), h.NextOffset()
	}
	keptFrom := func(start id.Offset) (all, above int64) {
		for _, h := range headers {
			if h.BaseOffset >= start {
				all += int64(h.Size())
			}
			if h.BaseOffset >= k.manifest().Through {
				above += int64(h.Size())
			}
		}
		return all, above
	}
	total, above := keptFrom(0)
	// Segments of the log count as a whole, and their batch bytes are estimated from below.
	slack := int64(keyedLimits.Compaction.BlockBytes) + min(above, 2300) + above/10
	for limit := int64(0); limit < total+500; limit += 61 {
		start, err := k.log.StartKeeping(limit)
		if kept, _ := keptFrom(start); err != nil || kept < limit && start > 0 || kept > limit+slack {
			k.t.Fatalf("to keep %d of %d bytes the log starts at %d, which keeps %d; error %v", limit, total, start, kept, err)
		}
	}
}

// TestReadersBesideCompaction reads while segments are replaced and the log is trimmed. No read
// fails or jumps, and each returns only true records and all that are never superseded.
func TestReadersBesideCompaction(t *testing.T) {
	t.Parallel()
	const rounds = 25
	model := newKeyedLog(t, Options{})
	model.produce(4 * rounds)
	newest := map[string]keyedRecord{}
	for _, r := range model.history {
		newest[r.Key] = r
	}
	k := newKeyedLog(t, Options{})
	k.produce(4)
	var end atomic.Int64
	var readers sync.WaitGroup
	end.Store(int64(k.end()))
	defer readers.Wait()
	defer end.Store(0)
	for range 3 {
		readers.Go(func() {
			for until := id.Offset(end.Load()); until > 0; until = id.Offset(end.Load()) {
				got, gaps, err := readRecords(k.log, 0, until)
				_, _, found, timeErr := k.log.FindTime(0, 0, until+1000)
				_, keepErr := k.log.StartKeeping(1000)
				if err := errors.Join(err, timeErr, keepErr); err != nil || len(gaps) > 0 || !found || k.log.Size().Bytes == 0 {
					t.Errorf("gaps %v, found %v, error %v", gaps, found, err)
					return
				}
				for _, r := range model.history[:until] {
					read := len(got) > 0 && got[0].Offset == r.Offset
					if read && got[0] != r || !read && newest[r.Key] == r && r.Value != "" {
						t.Errorf("record %+v is missing or altered", r)
						return
					}
					if read {
						got = got[1:]
					}
				}
			}
		})
	}
	for range rounds - 1 {
		k.produce(4)
		end.Store(int64(k.end()))
		k.compact()
	}
}

// TestGoldenCompactedReplica opens a replica directory as feature level 6 first wrote it. A failure
// means that existing data cannot be read. -update writes the directory only if it is missing.
func TestGoldenCompactedReplica(t *testing.T) {
	t.Parallel()
	s, directory := newCompactedScene(t), filepath.Join("testdata", "compacted")
	if _, err := os.Stat(directory); err != nil && *update {
		must(t, os.CopyFS(directory, os.DirFS(s.replicaPath())))
	}
	s.put(readFiles(t, directory))
	o, i := s.inspect()
	must(t, o.Close())
	if d := s.reopen(); d != nil || i.Health() != offline.HealthWhole {
		t.Fatalf("damage %+v, findings %+v", d, i.Findings)
	}
	m, found := s.manifest(), s.log.Recovered()
	point := partitions.CompactionPoint{Through: 84, Purged: 24, Settled: 24}
	if m.Through != 84 || m.Purged != 24 || found.Base.RequiredEnd != found.Base.NextOffset || found.Newest.Compaction.CompactionPoint != point {
		t.Fatalf("manifest %+v, base %+v, newest checkpoint %+v", m, found.Base, found.Newest)
	}
	s.check("as stored", 0)
	s.lead()
	s.produce(2)
	s.compact()
	s.check("compacted again", 0)
}
