package wal

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/simulation/testenv"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys/fsystest"
	"troupe/wal/internal/offline"
)

// scene is the files of a closed log of many segments. Tests damage, inspect and repair it.
type scene struct {
	*crashedLog
	names []string // of its files
}

// newScene writes entries of two terms, and a checkpoint at or just after each given index.
func newScene(t testing.TB, checkpoints ...id.Index) *scene {
	w := &crashedLog{bench: newBench(t, Options{SegmentBytes: 2048}), story: newStory()}
	l := w.open()
	w.story.commit(t, l, w.story.empty())
	for i := range 10 {
		if i == 6 {
			w.story.term = 2
			w.story.commit(t, l, w.story.empty())
		}
		w.story.commit(t, l, w.story.batches(3, 300)...)
		for _, at := range checkpoints {
			if last := w.story.next - 1; last >= at && last < at+3 {
				c := w.story.baseAt(last)
				c.LogStart = 0
				must(t, l.SaveCheckpoint(c))
			}
		}
	}
	w.story.commit(t, l) // the last commit index
	must(t, l.Close())
	w.kill()
	w.files = w.read()
	w.options.SegmentBytes = 1 << 20 // otherwise an open would append to a segment that ended early
	s := &scene{crashedLog: w}
	for name := range w.files {
		s.names = append(s.names, name)
	}
	slices.Sort(s.names)
	return s
}

// inspectWith writes the files, with some replaced, and inspects them.
func (s *scene) inspectWith(files map[string][]byte) (*offline.Offline, *offline.Inspection) {
	s.t.Helper()
	s.put(files)
	o, err := s.openOffline()
	must(s.t, err)
	i, err := o.Inspect(o.Replicas[0])
	must(s.t, err)
	return o, i
}

// repair accepts the loss, checks the result and the files that were set aside, and returns the
// loss and the replica's status.
func (s *scene) repair(o *offline.Offline, i *offline.Inspection) (*offline.Loss, partitions.Status) {
	s.t.Helper()
	before := s.read()
	if _, err := o.Repair(i, nil); !errors.Is(err, partitions.ErrDamaged) {
		s.t.Fatalf("repaired without a word: %v", err)
	}
	l, err := i.Loss()
	must(s.t, err)
	done, err := o.Repair(i, l)
	must(s.t, err)
	for name, b := range before {
		kept, err := os.ReadFile(filepath.Join(done.Aside, name))
		must(s.t, err)
		if !bytes.Equal(kept, b) {
			s.t.Fatalf("%s was changed before it was kept", name)
		}
	}
	again, err := o.Inspect(o.Replicas[0])
	must(s.t, err)
	if h := again.Health(); h > offline.HealthSpare {
		s.t.Fatalf("after the repair: %v, %+v", h, again.Findings)
	}
	must(s.t, o.Close())
	status := s.checkUsable()
	for name, b := range before { // what runs now must not write to what was kept
		if kept, _ := os.ReadFile(filepath.Join(done.Aside, name)); !bytes.Equal(kept, b) {
			s.t.Fatalf("%s was changed by who came after", name)
		}
	}
	return l, status
}

// checkUsable opens the log, lets a replica lead it, and checks the remaining records and that new ones
// get unused offsets.
func (s *scene) checkUsable() partitions.Status {
	s.t.Helper()
	s.start()
	opened, err := s.directory.Open(testPartition, testReplica)
	must(s.t, err)
	log := opened.(*Log)
	if d := log.Recovered().Damage; d != nil {
		s.t.Fatalf("damaged still: %+v", d)
	}
	for i := range s.story.entries {
		want := &s.story.entries[i]
		if found := log.Recovered(); want.Index < found.First || want.Index > found.Last {
			continue // no trace of it remains
		}
		if got, err := log.Entries(want.Index, want.Index+1, 1); err != nil ||
			line(got[0]) != line(*want) && got[0].Type != partitions.EntryGap {
			s.t.Fatalf("entry %d is %v (%v), was %s", want.Index, got, err, line(*want))
		}
	}
	r, err := replica.New(replica.Options{Partition: testPartition, Replica: testReplica, Node: 9, Log: log}, partitions.Moment{})
	must(s.t, err)
	settle := func() {
		for {
			out := r.Outbox()
			if len(out.Writes) == 0 {
				return
			}
			must(s.t, log.Append(out.Writes))
			must(s.t, log.Sync())
			r.Persisted(out.Writes[len(out.Writes)-1].Sequence)
		}
	}
	settle()
	r.Check()
	status := r.Status()
	if !status.Ready || status.HighWatermark < s.story.offset {
		s.t.Fatalf("%+v: offsets up to %d were given before", status, s.story.offset)
	}
	must(s.t, log.Close())
	s.kill()
	return status
}

// segments returns the non-empty segments.
func (s *scene) segments() (names []string) {
	for _, name := range s.names {
		if name[0] == '0' && len(s.files[name]) > 0 {
			names = append(names, name)
		}
	}
	return names
}

// corrupt corrupts a file as a disk might.
func corrupt(what string, b []byte, at int) []byte {
	out := bytes.Clone(b)
	switch what {
	case "flip":
		out[at] ^= 1
	case "zero":
		clear(out[at:min(at+512, len(out))])
	case "cut":
		out = out[:at]
	case "missing":
		out = nil
	}
	return out
}

// TestEveryDamageIsSeenAndRepaired tries every kind of damage, at many places in every segment.
func TestEveryDamageIsSeenAndRepaired(t *testing.T) {
	step := 97
	if testenv.Reduced() {
		step = 970
	}
	for _, s := range []*scene{newScene(t), newScene(t, 17), newScene(t, 17, 31)} {
		last := s.segments()[len(s.segments())-1]
		for _, name := range s.segments() {
			for _, what := range []string{"flip", "zero", "cut", "missing"} {
				for at := 0; at < len(s.files[name]); at += step {
					spoiled := corrupt(what, s.files[name], at)
					if bytes.Equal(spoiled, s.files[name]) {
						continue
					}
					o, i := s.inspectWith(map[string][]byte{name: spoiled})
					if h := i.Health(); h != offline.HealthHole && h != offline.HealthAmnesia || name == last && what == "cut" && h != offline.HealthAmnesia {
						t.Fatalf("%s at %d of %s: %v", what, at, name, h)
					}
					s.repair(o, i)
					if what == "missing" {
						break
					}
				}
			}
		}
	}
}

// TestFrontGone: an open reads only the end of a log, and must detect a missing prefix from the
// file names.
func TestFrontGone(t *testing.T) {
	s := newScene(t, 31)
	for n := range len(s.segments()) - 1 {
		files := map[string][]byte{}
		for _, name := range s.segments()[:n+1] {
			files[name] = nil
		}
		s.put(files)
		s.start()
		l, err := s.directory.Open(testPartition, testReplica)
		must(t, err)
		if d := l.Recovered().Damage; d == nil || d.Kind != partitions.DamageHole {
			t.Fatalf("%d segments are gone: %+v", n+1, d)
		}
		must(t, l.Close())
		s.kill()
	}
}

// TestSegmentsGone removes any number of segments from the front, the end or the middle. A read
// from the start gets the remaining records.
func TestSegmentsGone(t *testing.T) {
	for _, s := range []*scene{newScene(t), newScene(t, 17), newScene(t, 17, 31)} {
		all := s.segments()
		for from := range all {
			for to := from + 1; to <= len(all); to++ {
				files := map[string][]byte{}
				for _, name := range all[from:to] {
					files[name] = nil
				}
				if to == len(all) {
					for _, name := range s.names { // and the empty one that ends the log
						if name[0] == '0' && len(s.files[name]) == 0 {
							files[name] = nil
						}
					}
				}
				o, i := s.inspectWith(files)
				_, status := s.repair(o, i)
				s.start()
				log, err := s.directory.Open(testPartition, testReplica)
				must(t, err)
				for at := status.LogStart; at < status.HighWatermark && at < s.story.offset; at++ {
					_, err := log.ReadBatches(at, status.HighWatermark, 1)
					must(t, err)
				}
				must(t, log.Close())
				s.kill()
			}
		}
	}
}

// TestExactLoss: the entries after a hole determine its offsets.
func TestExactLoss(t *testing.T) {
	s := newScene(t, 17)
	name := s.segments()[1]
	o, i := s.inspectWith(map[string][]byte{name: corrupt("zero", s.files[name], 400)})
	l, status := s.repair(o, i)
	if len(l.Holes) != 1 || !l.Holes[0].Exact || status.HighWatermark != s.story.offset {
		t.Fatalf("%+v, %+v", l, status)
	}
	h := l.Holes[0]
	want := partitions.Gap{First: s.story.baseAt(h.From - 1).NextOffset, Next: s.story.baseAt(h.To).NextOffset}
	if h.Offsets != want || want.First == want.Next {
		t.Fatalf("%+v, want %+v", h, want)
	}
	s.start() // reads continue after it
	log, err := s.directory.Open(testPartition, testReplica)
	must(t, err)
	for from := want.First; from < want.Next; from++ {
		batches, err := log.ReadBatches(from, s.story.offset, 1)
		must(t, err)
		if !bytes.Equal(batches[0], s.story.batchAt(want.Next)) {
			t.Fatalf("from offset %d another batch than that at %d", from, want.Next)
		}
	}
	// Trimming stops before the gap while the log start may be inside it.
	for start := id.Offset(0); start < s.story.offset; start++ {
		end, err := log.FrontEnd(start, s.story.next)
		must(t, err)
		if end >= h.To && start < want.Next || end > 0 && s.story.baseAt(end).NextOffset > start {
			t.Fatalf("a log start of %d drops the entries through %d", start, end)
		}
	}
	must(t, log.Close())
}

// TestForgottenEnd: if the last offset is unknown, new offsets start above all that can have been
// assigned.
func TestForgottenEnd(t *testing.T) {
	s := newScene(t, 17)
	segments := s.segments()
	end := segments[len(segments)-1]
	for _, c := range []struct {
		name  string
		files map[string][]byte
	}{
		{"the last segment is cut", map[string][]byte{end: s.files[end][:10]}},
		{"the last segment is gone", map[string][]byte{end: nil}},
		{"the last two are gone", map[string][]byte{end: nil, segments[len(segments)-2]: nil}},
		{"the hard state is gone", map[string][]byte{format.HardStateName: nil}},
		{"no slot verifies", map[string][]byte{format.HardStateName: make([]byte, HardStateBytes)}},
		{"hard state and end are gone", map[string][]byte{format.HardStateName: nil, end: nil}},
	} {
		o, i := s.inspectWith(c.files)
		if i.Health() != offline.HealthAmnesia {
			t.Fatalf("%s: %v", c.name, i.Health())
		}
		l, status := s.repair(o, i)
		if h := l.Holes[len(l.Holes)-1]; h.Exact || status.HighWatermark != h.Offsets.Next || h.Offsets.Next < s.story.offset+1<<31 {
			t.Fatalf("%s: %+v, %+v", c.name, h, status)
		}
		if status.Term <= s.story.term || c.files[format.HardStateName] == nil && status.Term < offline.ForgottenEntries {
			t.Fatalf("%s: term %d", c.name, status.Term)
		}
	}
	if got := replica.DefaultLimits.UncommittedBytes / 61; got != offline.ForgottenEntries {
		t.Fatalf("a group commit holds %d entries, not %d", got, offline.ForgottenEntries)
	}
}

// TestBadFrameWithoutHardState: the durable index is unknown, so everything that verifies is kept.
func TestBadFrameWithoutHardState(t *testing.T) {
	s := newScene(t)
	end := s.segments()[len(s.segments())-1]
	first := s.story.next - 3 // of the last group commit: no frame records that it was durable
	at, err := bytesBeforeEntry(testReplica, SegmentBytes{First: format.SegmentNames([]string{end})[0], Bytes: s.files[end]}, first)
	must(t, err)
	o, i := s.inspectWith(map[string][]byte{format.HardStateName: nil, end: corrupt("flip", s.files[end], len(at)+60)})
	l, _ := s.repair(o, i)
	if l.Holes[0].From != first {
		t.Fatalf("%+v", l.Holes)
	}
	if len(l.Holes) != 2 || !l.Holes[0].Exact || l.Holes[0].From != l.Holes[0].To || l.Holes[1].From != s.story.next {
		t.Fatalf("%+v", l.Holes)
	}
}

// TestBeyondRepair checks every rejected repair, and that no byte changes.
func TestBeyondRepair(t *testing.T) {
	s := newScene(t, 17)
	bad := s.segments()[0]
	spoiled := corrupt("flip", s.files[bad], 60)
	peers := initialCheckpoint()
	peers.Configuration.Voters = append(peers.Configuration.Voters, 8, 9)
	newer := bytes.Clone(s.files[format.HardStateName])
	newer[8] = 99
	crc := format.Checksum(0, newer[8:format.SlotBytes])
	newer[4], newer[5], newer[6], newer[7] = byte(crc), byte(crc>>8), byte(crc>>16), byte(crc>>24)
	without := map[string][]byte{bad: spoiled}
	for _, name := range s.names {
		if name[0] == 'c' || name[0] == 'b' {
			without[name] = nil
		}
	}
	with := map[string][]byte{bad: spoiled, format.CheckpointName(18): nil, format.CheckpointName(bornAt): format.AppendCheckpoint(nil, testReplica, &peers)}
	for _, name := range s.names {
		if name != format.CheckpointName(bornAt) && (name[0] == 'c' || name[0] == 'b') {
			with[name] = nil
		}
	}
	for name, files := range map[string]map[string][]byte{
		"it has peers": with, "no checkpoint": without, "newer": {format.HardStateName: newer, bad: spoiled},
	} {
		o, i := s.inspectWith(files)
		before := s.read()
		if l, err := i.Loss(); !errors.Is(err, offline.ErrBeyondRepair) {
			t.Fatalf("%s: %+v, %v", name, l, err)
		}
		if _, err := o.Repair(i, nil); err == nil {
			t.Fatalf("%s: repaired", name)
		}
		if d := cmp.Diff(before, s.read()); d != "" {
			t.Fatalf("%s: %s", name, d)
		}
		must(t, o.Close())
	}
	o, _ := s.inspectWith(nil)
	must(t, os.RemoveAll(s.replicaPath()))
	must(t, o.Close())
	o, err := Imported.OpenOffline(s.path, "a test")
	must(t, err)
	i, err := o.Inspect(o.Replicas[0])
	if err != nil || i.Health() != offline.HealthAmnesia {
		t.Fatalf("%+v, %v", i, err)
	}
	_, err = i.Loss()
	wantErr(t, err, offline.ErrBeyondRepair)
	must(t, o.Close())
}

// TestTearIsCutAndKept: a repair keeps a copy of what an open would silently truncate.
func TestTearIsCutAndKept(t *testing.T) {
	s := newScene(t, 17)
	end := s.segments()[len(s.segments())-1]
	torn := append(bytes.Clone(s.files[end]), "what nobody was told of"...)
	o, i := s.inspectWith(map[string][]byte{end: torn})
	if i.Health() != offline.HealthTorn || i.Torn != 23 {
		t.Fatalf("%+v", i)
	}
	done, err := o.Repair(i, nil)
	must(t, err)
	if kept, err := os.ReadFile(filepath.Join(done.Aside, end)); err != nil || !bytes.Equal(kept, torn) || done.Torn != 23 {
		t.Fatalf("%+v, %v", done, err)
	}
	if got := s.read()[end]; !bytes.Equal(got, s.files[end]) {
		t.Fatalf("%d bytes are left of %d", len(got), len(s.files[end]))
	}
	must(t, o.Close())
	s.checkUsable()
}

// TestRepairInterrupted: a kill at any step leaves the damaged log, or a repair that can be
// finished.
func TestRepairInterrupted(t *testing.T) {
	s := newScene(t, 17)
	name, sys := s.segments()[1], &fsystest.Faulty{}
	s.offlineSystem = sys
	o, i := s.inspectWith(map[string][]byte{name: nil})
	l, err := i.Loss()
	must(t, err)
	for fails := 1; ; fails++ {
		*sys = fsystest.Faulty{FailAt: fails}
		done, err := o.Repair(i, l)
		if err == nil && !done.Finished {
			if fails < 5 {
				t.Fatalf("only %d fsyncs", fails)
			}
			break
		}
		must(t, o.Close())
		*sys = fsystest.Faulty{}
		o, err = s.openOffline()
		must(t, err)
		i, err = o.Inspect(o.Replicas[0])
		must(t, err)
		if i.Finishable {
			_, err := o.Repair(i, nil)
			must(t, err)
			break
		}
		if i.Health() != offline.HealthHole {
			t.Fatalf("after failure %d: %v", fails, i.Findings)
		}
	}
	must(t, o.Close())
	s.checkUsable()
}

// TestOfflineIsRefusedWhileABrokerRuns also checks a directory without a log, and a copy of a
// replica's directory.
func TestOfflineIsRefusedWhileABrokerRuns(t *testing.T) {
	s := newScene(t)
	s.start()
	for _, path := range []string{s.path, s.replicaPath()} {
		_, err := Imported.OpenOffline(path, "a test")
		wantErr(t, err, ErrLocked)
	}
	s.kill()
	_, err := Imported.OpenOffline(t.TempDir(), "a test")
	wantErr(t, err, offline.ErrNoData)
	copied := filepath.Join(t.TempDir(), "copy")
	must(t, os.CopyFS(copied, os.DirFS(s.replicaPath())))
	o, err := Imported.OpenOffline(copied, "a test")
	must(t, err)
	i, err := o.Inspect(o.Replicas[0])
	if err != nil || i.Health() != offline.HealthWhole || i.Stored.Replica != testReplica || o.Data != "" {
		t.Fatalf("%+v, %v", i, err)
	}
	_, err = o.Repair(i, nil)
	wantErr(t, err, offline.ErrBeyondRepair)
}

// FuzzRepair corrupts any file in a few places. An accepted repair must give a working log that
// reuses no offset.
func FuzzRepair(f *testing.F) {
	f.Add(uint64(1), uint8(1))
	f.Add(uint64(2), uint8(3))
	s := newScene(f, 17)
	f.Fuzz(func(t *testing.T, seed uint64, places uint8) {
		s.t, s.bench.t = t, t
		random := rand.New(rand.NewPCG(seed, 9))
		files := map[string][]byte{}
		var story []string
		for range places%4 + 1 {
			name := s.names[random.IntN(len(s.names))]
			b, ok := files[name]
			if !ok {
				b = s.files[name]
			}
			if len(b) == 0 {
				continue
			}
			what, at := []string{"flip", "zero", "cut", "missing"}[random.IntN(4)], random.IntN(len(b))
			files[name] = corrupt(what, b, at)
			story = append(story, fmt.Sprintf("%s %s at %d", what, name, at))
		}
		o, i := s.inspectWith(files)
		defer o.Close()
		if i.Health() < offline.HealthHole {
			return
		}
		if _, err := i.Loss(); err != nil {
			wantErr(t, err, offline.ErrBeyondRepair)
			return
		}
		t.Log(story)
		s.repair(o, i)
	})
}
