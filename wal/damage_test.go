package wal

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys/fsystest"
)

// crashedLog is a log as a kill left it on disk: entries 2 to 14 in one segment, acknowledged up to
// 11. Tests damage it, open it, and restore it.
type crashedLog struct {
	*bench
	story *story
	files map[string][]byte
	ends  map[id.Index]int // where each entry ends in the segment
}

const (
	wreckDurable = id.Index(11)
	wreckLast    = id.Index(14)
)

var crashedSegment = format.SegmentName(bornAt + 1)

func newCrashedLog(t testing.TB) *crashedLog {
	w := &crashedLog{bench: newBench(t, Options{system: &fsystest.Faulty{}}), story: newStory(), ends: map[id.Index]int{bornAt: 0}}
	l := w.open()
	w.story.commit(t, l, w.story.empty())
	for range 3 {
		w.story.commit(t, l, w.story.batches(3, 70)...)
	}
	must(t, l.Append([]partitions.Write{{Entries: w.story.batches(3, 70)}}))
	w.kill()
	w.files = w.read()
	walk := format.NewWalker(testReplica, w.files[crashedSegment], bornAt+1)
	for {
		st, ok, err := walk.Next()
		must(t, err)
		if !ok {
			break
		}
		w.ends[st.Index] = st.End
	}
	if len(w.ends) != int(wreckLast) || l.durable != wreckDurable {
		t.Fatalf("entries %v, durable %d", w.ends, l.durable)
	}
	return w
}

func (w *crashedLog) read() map[string][]byte {
	files := make(map[string][]byte)
	entries, err := os.ReadDir(w.replicaPath())
	must(w.t, err)
	for _, e := range entries {
		files[e.Name()], err = os.ReadFile(filepath.Join(w.replicaPath(), e.Name()))
		must(w.t, err)
	}
	return files
}

// with opens the log with some of its files replaced. nil removes a file.
func (w *crashedLog) with(files map[string][]byte) (partitions.Log, error) {
	w.t.Helper()
	w.put(files)
	w.restart()
	return w.directory.Open(testPartition, testReplica)
}

func (w *crashedLog) put(files map[string][]byte) {
	w.t.Helper()
	must(w.t, os.RemoveAll(w.replicaPath()))
	must(w.t, os.Mkdir(w.replicaPath(), 0o750))
	all := maps.Clone(w.files)
	maps.Copy(all, files)
	for name, b := range all {
		if b != nil {
			must(w.t, os.WriteFile(filepath.Join(w.replicaPath(), name), b, 0o640))
		}
	}
}

// served checks that what the log serves is what was written, and that it serves exactly the entries wanted.
func (w *crashedLog) served(l partitions.Log, want func(id.Index) bool) {
	w.t.Helper()
	for i := bornAt + 1; i <= wreckLast; i++ {
		written := w.story.entries[i-bornAt-1]
		got, err := l.Entries(i, i+1, 1<<20)
		switch {
		case err == nil && !want(i):
			w.t.Fatalf("entry %d is served", i)
		case err == nil && line(got[0]) != line(written):
			w.t.Fatalf("entry %d: got %s, want %s", i, line(got[0]), line(written))
		case err != nil && want(i):
			w.t.Fatalf("entry %d: %v", i, err)
		case err != nil && !errors.Is(err, partitions.ErrDamaged) && !errors.Is(err, ErrRange):
			w.t.Fatalf("entry %d: %v", i, err)
		}
		if written.Type != partitions.EntryBatch {
			continue
		}
		s, _ := format.BatchSpan(&written)
		batches, err := l.ReadBatches(s.Base+1, w.story.offset, 1)
		switch {
		case want(i) && err != nil:
			w.t.Fatalf("batch at %d: %v", s.Base, err)
		case want(i) && !bytes.Equal(batches[0], written.Payload):
			w.t.Fatalf("batch at %d: got %x, want %x", s.Base, batches[0], written.Payload)
		case !want(i) && len(batches) > 0:
			w.t.Fatalf("batch at %d: got %x instead of nothing", s.Base, batches[0])
		}
	}
}

// torn checks that the log was truncated after an entry and still works.
func (w *crashedLog) torn(l partitions.Log, err error, last id.Index, bytes int) {
	w.t.Helper()
	must(w.t, err)
	got := l.Recovered()
	if got.Damage != nil || got.Last != last || got.Durable != wreckDurable || got.Torn != int64(bytes) {
		w.t.Fatalf("recovered %+v, damage %+v, want a tear of %d bytes behind entry %d", got, got.Damage, bytes, last)
	}
	w.served(l, func(i id.Index) bool { return i <= last })
	e := w.story.entries[last-bornAt-1]
	e.Index, e.Term = last+1, 2
	must(w.t, l.Append([]partitions.Write{{Entries: []partitions.Entry{e}}}))
	must(w.t, l.Close())
	l, err = w.directory.Open(testPartition, testReplica)
	must(w.t, err)
	if got := l.Recovered(); got.Damage != nil || got.Torn != 0 || got.Last != last+1 || got.Durable != last+1 {
		w.t.Fatalf("recovered again %+v", got)
	}
	must(w.t, l.Close())
}

// damaged checks that the log opens read-only, serves the wanted entries, and changes no byte.
func (w *crashedLog) damaged(l partitions.Log, err error, kind partitions.DamageKind, index id.Index, want func(id.Index) bool) {
	w.t.Helper()
	must(w.t, err)
	got := l.Recovered()
	if got.Damage == nil || got.Damage.Kind != kind || got.Damage.Index != index || got.Torn != 0 {
		w.t.Fatalf("recovered %+v, damage %+v, want kind %d at %d", got, got.Damage, kind, index)
	}
	before := w.read()
	w.served(l, want)
	wantErr(w.t, l.Append([]partitions.Write{{Entries: []partitions.Entry{{Index: got.Last + 1}}}}), partitions.ErrDamaged)
	wantErr(w.t, l.Sync(), partitions.ErrDamaged)
	c := initialCheckpoint()
	wantErr(w.t, l.SaveCheckpoint(&c), partitions.ErrDamaged)
	must(w.t, l.Close())
	for name, b := range w.read() {
		if !bytes.Equal(b, before[name]) {
			w.t.Fatalf("%s was changed", name)
		}
	}
}

// lastBefore returns the last entry that ends at or before a position.
func (w *crashedLog) lastBefore(at int) id.Index {
	last := bornAt
	for i, end := range w.ends {
		if end <= at {
			last = max(last, i)
		}
	}
	return last
}

func TestSegmentCutAtEveryByte(t *testing.T) {
	t.Parallel()
	w := newCrashedLog(t)
	whole := w.files[crashedSegment]
	for at := w.ends[8]; at < len(whole); at++ {
		l, err := w.with(map[string][]byte{crashedSegment: whole[:at]})
		last := w.lastBefore(at)
		if last >= wreckDurable {
			w.torn(l, err, last, at-w.ends[last])
		} else {
			w.damaged(l, err, partitions.DamageAmnesia, last+1, func(i id.Index) bool { return i <= last })
		}
	}
}

func TestSegmentZeroFilledFromEveryByte(t *testing.T) {
	testenv.Long(t)
	w := newCrashedLog(t)
	whole := w.files[crashedSegment]
	for at := w.ends[8]; at < len(whole); at++ {
		zeroed := make([]byte, len(whole)+100) // plus trailing zeros, as in a file that was extended
		copy(zeroed, whole[:at])
		l, err := w.with(map[string][]byte{crashedSegment: zeroed})
		last := w.lastBefore(at)
		if last >= wreckDurable {
			w.torn(l, err, last, len(zeroed)-w.ends[last])
		} else {
			w.damaged(l, err, partitions.DamageAmnesia, last+1, func(i id.Index) bool { return i <= last })
		}
	}
}

func TestEveryByteFlipped(t *testing.T) {
	t.Parallel()
	w := newCrashedLog(t)
	whole := w.files[crashedSegment]
	for _, index := range []id.Index{6, wreckDurable, 13, wreckLast} {
		for at := w.ends[index-1]; at < w.ends[index]; at++ {
			flipped := bytes.Clone(whole)
			flipped[at] ^= 0xFF
			l, err := w.with(map[string][]byte{crashedSegment: flipped})
			if index > wreckDurable {
				w.torn(l, err, index-1, len(whole)-w.ends[index-1])
			} else {
				w.damaged(l, err, partitions.DamageHole, index, func(i id.Index) bool { return i != index })
			}
		}
	}
}

// TestEveryBitFlipped runs only the survey, for every bit of the segment.
func TestEveryBitFlipped(t *testing.T) {
	w := newCrashedLog(t)
	whole := w.files[crashedSegment]
	for at := range whole {
		index := w.lastBefore(at) + 1
		for bit := range 8 {
			flipped := bytes.Clone(whole)
			flipped[at] ^= 1 << bit
			got, err := format.Survey(testReplica, []SegmentBytes{{First: bornAt + 1, Bytes: flipped}},
				Known{Durable: wreckDurable, Commit: wreckDurable})
			must(t, err)
			switch {
			case index > wreckDurable && (got.Damage != nil || got.Last != index-1 || got.At != w.ends[index-1]):
				t.Fatalf("byte %d bit %d of entry %d: %+v, want a tear", at, bit, index, got)
			case index <= wreckDurable && (got.Damage == nil || got.Damage.Index != index || got.Damage.At != int64(w.ends[index-1])):
				t.Fatalf("byte %d bit %d of entry %d: %+v, want damage", at, bit, index, got)
			}
		}
	}
}

// TestFramesAloneTellDurable: if no slot records the last group commits, later frames do. The very
// last commit is the stated limit.
func TestFramesAloneTellDurable(t *testing.T) {
	w := newCrashedLog(t)
	old := format.NewSlots(Slot{Sequence: 1, Replica: testReplica, HardState: partitions.HardState{Term: 1, Commit: 11}, Durable: 1})
	whole := w.files[crashedSegment]
	for index := bornAt + 1; index <= wreckLast; index++ {
		flipped := bytes.Clone(whole)
		flipped[w.ends[index]-1] ^= 1
		l, err := w.with(map[string][]byte{crashedSegment: flipped, format.HardStateName: old})
		switch {
		case index > wreckDurable:
			w.torn(l, err, index-1, len(whole)-w.ends[index-1])
		case index == bornAt+1:
			w.damaged(l, err, partitions.DamageAmnesia, index, func(i id.Index) bool { return i != index })
		default:
			w.damaged(l, err, partitions.DamageHole, index, func(i id.Index) bool { return i != index })
		}
	}
	cut := whole[:w.ends[10]] // the last group commit's frames record that 8 was durable; nothing records 11
	l, err := w.with(map[string][]byte{crashedSegment: cut, format.HardStateName: old})
	must(t, err)
	if got := l.Recovered(); got.Damage != nil || got.Last != 10 || got.Durable != 8 {
		t.Fatalf("recovered %+v, damage %+v", got, got.Damage)
	}
	must(t, l.Close())
}

// TestUncommittedHoleIsAmnesia: a durable entry that is not known to be committed may still have
// counted towards a leader's quorum.
func TestUncommittedHoleIsAmnesia(t *testing.T) {
	w := newCrashedLog(t)
	slots := format.NewSlots(Slot{Sequence: 9, Replica: testReplica, HardState: partitions.HardState{Term: 1, Commit: 5}, Durable: 11})
	for index := id.Index(3); index <= wreckDurable; index++ {
		flipped := bytes.Clone(w.files[crashedSegment])
		flipped[w.ends[index]-1] ^= 1
		l, err := w.with(map[string][]byte{crashedSegment: flipped, format.HardStateName: slots})
		kind := partitions.DamageAmnesia
		if index <= 5 {
			kind = partitions.DamageHole
		}
		w.damaged(l, err, kind, index, func(i id.Index) bool { return i != index })
	}
}

// TestNewerFrame: a frame with a valid checksum and an unknown format is never repaired, wherever
// it is.
func TestNewerFrame(t *testing.T) {
	w := newCrashedLog(t)
	for _, index := range []id.Index{6, wreckLast} {
		for _, at := range []int{8, 9, 10} { // version, type, flags
			newer := bytes.Clone(w.files[crashedSegment])
			frame := newer[w.ends[index-1]+1 : w.ends[index]]
			frame[at] = 99
			crc := format.Checksum(testReplica, frame[8:])
			frame[4], frame[5], frame[6], frame[7] = byte(crc), byte(crc>>8), byte(crc>>16), byte(crc>>24)
			_, err := w.with(map[string][]byte{crashedSegment: newer})
			wantErr(t, err, partitions.ErrNewer)
			if !bytes.Equal(newer, w.read()[crashedSegment]) {
				t.Fatal("the segment was changed")
			}
		}
	}
}

// TestForeignFrames: the segment of another replica does not verify, although it is intact.
func TestForeignFrames(t *testing.T) {
	w := newCrashedLog(t)
	var foreign []byte
	for _, e := range w.story.entries {
		foreign = format.AppendEntry(foreign, testReplica+1, e, 1)
	}
	l, err := w.with(map[string][]byte{crashedSegment: foreign})
	w.damaged(l, err, partitions.DamageAmnesia, 2, func(id.Index) bool { return false })
}

func TestHardStateTornAtEveryByte(t *testing.T) {
	w := newCrashedLog(t)
	whole := w.files[format.HardStateName]
	stands, kept, err := format.ReadSlots(whole)
	must(t, err)
	if kept >= 0 {
		t.Fatal("the scratch slot should be ahead")
	}
	next := Slot{
		Sequence: stands.Sequence + 1, Replica: testReplica,
		HardState: partitions.HardState{Term: 9, Vote: 5, Commit: 11}, Durable: 11,
	}.AppendTo(nil)
	for place := range format.SlotCount {
		for n := range next {
			torn := bytes.Clone(whole)
			copy(torn[place*format.SlotBlock:], next[:n])
			got, err := format.ParseSlots(torn)
			must(t, err)
			slot := torn[place*format.SlotBlock:][:format.SlotBytes]
			if bytes.Equal(torn, whole) || bytes.Equal(slot, next) {
				continue // the missing bytes were unchanged, so nothing is torn
			}
			if place != format.ScratchPlace && got != stands {
				t.Fatalf("place %d torn at byte %d: %+v, want %+v", place, n, got, stands)
			}
			if got.HardState.Term != 1 || got.HardState.Vote != testReplica {
				t.Fatalf("place %d torn at byte %d: %+v", place, n, got)
			}
			l, err := w.with(map[string][]byte{format.HardStateName: torn})
			w.torn(l, err, wreckLast, 0)
		}
	}
}

// TestHardStateCut: a truncated file may have lost both copies of the newest vote.
func TestHardStateCut(t *testing.T) {
	w := newCrashedLog(t)
	whole := w.files[format.HardStateName]
	for _, n := range []int{1, format.SlotBytes, format.SlotBlock - 1, format.SlotBlock, 2217, 2 * format.SlotBlock, len(whole) - 1} {
		_, err := format.ParseSlots(whole[:n])
		if !errors.Is(err, partitions.ErrDamaged) {
			t.Fatalf("cut to %d bytes: %v", n, err)
		}
		l, err := w.with(map[string][]byte{format.HardStateName: whole[:n]})
		w.damaged(l, err, partitions.DamageAmnesia, 0, func(id.Index) bool { return true })
	}
}

// TestHardStateFlipped: damage to any one slot of a closed log loses nothing. Damage to all of them
// is amnesia.
func TestHardStateFlipped(t *testing.T) {
	w := newCrashedLog(t)
	l, err := w.with(nil)
	must(t, err)
	must(t, l.Append([]partitions.Write{{HardState: partitions.HardState{Term: 4, Vote: 3, Commit: 12}, Changed: true}}))
	must(t, l.Sync())
	must(t, l.Close())
	w.files = w.read()
	whole := w.files[format.HardStateName]
	for place := range format.SlotCount {
		for n := range format.SlotBytes {
			flipped := bytes.Clone(whole)
			flipped[place*format.SlotBlock+n] ^= 0x10
			got, err := format.ParseSlots(flipped)
			must(t, err)
			want := partitions.HardState{Term: 4, Vote: 3, Commit: 12}
			if got.HardState != want || got.Durable != wreckLast {
				t.Fatalf("place %d byte %d: %+v", place, n, got)
			}
		}
	}
	all := func(i id.Index) bool { return true }
	for name, b := range map[string][]byte{
		"zero": make([]byte, len(whole)), "short": whole[:format.SlotBytes-1], "missing": nil,
		"foreign": format.NewSlots(Slot{Sequence: 99, Replica: 1}),
	} {
		l, err := w.with(map[string][]byte{format.HardStateName: b})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		w.damaged(l, err, partitions.DamageAmnesia, 0, all)
	}
	newer := bytes.Clone(whole)
	newer[8] = 2
	crc := format.Checksum(0, newer[8:format.SlotBytes])
	newer[4], newer[5], newer[6], newer[7] = byte(crc), byte(crc>>8), byte(crc>>16), byte(crc>>24)
	_, err = w.with(map[string][]byte{format.HardStateName: newer})
	wantErr(t, err, partitions.ErrNewer)
}

func TestCheckpointDamaged(t *testing.T) {
	w := newCrashedLog(t)
	l, err := w.with(nil)
	must(t, err)
	c := initialCheckpoint()
	c.Index, c.NextOffset = 9, 14
	must(t, l.SaveCheckpoint(&c))
	must(t, l.Close())
	w.files = w.read()
	name, base := format.CheckpointName(9), format.CheckpointName(bornAt)
	for n := range w.files[name] {
		flipped := bytes.Clone(w.files[name])
		flipped[n] ^= 4
		l, err := w.with(map[string][]byte{name: flipped})
		must(t, err)
		if got := l.Recovered(); got.Damage != nil || got.Newest.Index != bornAt || got.Last != wreckLast {
			t.Fatalf("byte %d: recovered %+v", n, got)
		}
		must(t, l.SaveCheckpoint(&c)) // in place of the damaged one
		must(t, l.Close())
	}
	_, err = w.with(map[string][]byte{name: nil, base: nil})
	wantErr(t, err, partitions.ErrDamaged)
	// A checkpoint says that its entries were durable.
	l, err = w.with(map[string][]byte{
		crashedSegment: w.files[crashedSegment][:w.ends[5]], format.HardStateName: format.NewSlots(Slot{Sequence: 1, Replica: testReplica}),
	})
	w.damaged(l, err, partitions.DamageAmnesia, 6, func(i id.Index) bool { return i <= 5 })
	// Some entries after the only valid checkpoint are missing.
	l, err = w.with(map[string][]byte{crashedSegment: nil, format.SegmentName(15): {}, name: nil})
	must(t, err)
	if got := l.Recovered(); got.Damage == nil || got.Damage.Kind != partitions.DamageAmnesia {
		t.Fatalf("recovered %+v", got)
	}
	must(t, l.Close())
	_, err = w.with(map[string][]byte{crashedSegment: nil})
	wantErr(t, err, partitions.ErrDamaged)
}
