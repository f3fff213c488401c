package disk

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

// laidOut returns an empty tracker of a temporary directory.
func laidOut(t *testing.T) *fileTracker {
	t.Helper()
	m := newFileTracker()
	m.layOut(filepath.Join(t.TempDir(), "1"))
	return m
}

// put writes a file, replacing any contents.
func (m *fileTracker) put(t *testing.T, name string, b []byte) {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(m.path, name), b, 0o600))
}

// syncs makes a file's bytes durable.
func (m *fileTracker) syncs(name string) { m.find(filepath.Join(m.path, name)).sync(0) }

// endAndLayOut ends a broker instance, with or without a power loss, and writes out the files for
// the next one.
func (m *fileTracker) endAndLayOut(t *testing.T, lose func()) {
	t.Helper()
	m.capture()
	m.leave()
	lose()
	m.layOut(filepath.Join(t.TempDir(), "next"))
}

func (m *fileTracker) content(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	must(t, filepath.WalkDir(m.path, func(path string, e os.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		all[path[len(m.path)+1:]] = string(b)
		return err
	}))
	return all
}

func TestTrackerKeepsWhatWasSynced(t *testing.T) {
	plan := new(fault.Plan)
	for seed := range uint64(300) {
		random := engine.NewStreams(seed).Named("tracker")
		m := laidOut(t)
		kept := bytes.Repeat([]byte{7}, engine.Between(random, 1, 3*PageSize))
		m.put(t, "a", kept)
		m.syncs("a")
		m.top.syncNames(m.path)
		m.put(t, "a", append(kept, bytes.Repeat([]byte{9}, engine.Between(random, 1, 3*PageSize))...))
		m.endAndLayOut(t, func() { m.powerLoss(random, plan, "broker-a") })
		if got := m.content(t)["a"]; !bytes.HasPrefix([]byte(got), kept) {
			t.Fatalf("seed %d: synced bytes are gone", seed)
		}
		m.leave()
	}
	for kind := fault.LostAll; kind <= fault.ZeroTail; kind++ {
		if plan.Faults[kind] == 0 {
			t.Errorf("%v was never drawn", kind)
		}
	}
}

// Unsynced data survives a killed process, but a later power loss can still lose it.
func TestTrackerOutlivesAKilledProcess(t *testing.T) {
	m := laidOut(t)
	m.put(t, "a", []byte("old"))
	m.syncs("a")
	m.top.syncNames(m.path)
	m.put(t, "a", []byte("young"))
	m.put(t, "b", []byte("unnamed"))
	m.endAndLayOut(t, func() {})
	if diff := cmp.Diff(map[string]string{"a": "young", "b": "unnamed"}, m.content(t)); diff != "" {
		t.Errorf("after a kill (-want +got):\n%s", diff)
	}
	outcomes := map[string]bool{}
	for seed := range uint64(100) {
		copied := newFileTracker()
		copied.layOut(filepath.Join(t.TempDir(), "1"))
		copied.put(t, "a", []byte("old"))
		copied.syncs("a")
		copied.top.syncNames(copied.path)
		copied.put(t, "a", []byte("young"))
		copied.endAndLayOut(t, func() {})
		copied.endAndLayOut(t, func() { copied.powerLoss(engine.NewStreams(seed).Named("tracker"), new(fault.Plan), "broker-a") })
		outcomes[copied.content(t)["a"]] = true
		copied.leave()
	}
	if !outcomes["old"] || !outcomes["young"] {
		t.Errorf("what was not synced becomes %v, want it lost at times and kept at times", outcomes)
	}
	m.leave()
}

// Directory changes are lost in any order, but a rename is atomic. A lost directory takes its
// contents with it.
func TestTrackerLosesNames(t *testing.T) {
	outcomes := map[string]int{}
	for seed := range uint64(300) {
		m := laidOut(t)
		m.put(t, "old", []byte("x"))
		m.syncs("old")
		m.top.syncNames(m.path)
		must(t, os.Rename(filepath.Join(m.path, "old"), filepath.Join(m.path, "older")))
		made := filepath.Join(m.path, "made.new")
		must(t, os.Mkdir(made, 0o700))
		m.put(t, "made.new/within", []byte("y"))
		m.syncs("made.new/within")
		m.find(made).syncNames(made)
		must(t, os.Rename(made, filepath.Join(m.path, "made")))
		m.endAndLayOut(t, func() { m.powerLoss(engine.NewStreams(seed).Named("tracker"), new(fault.Plan), "broker-a") })
		outcomes[cmp.Diff(map[string]string(nil), m.content(t))]++
		for name, b := range m.content(t) {
			if want := map[string]string{"old": "x", "older": "x", "made/within": "y"}[name]; b != want {
				t.Fatalf("seed %d: %s holds %q, want %q", seed, name, b, want)
			}
		}
		m.leave()
	}
	if len(outcomes) != 4 {
		t.Errorf("%d sets of names survive, want 4: either change, both, and neither: %v", len(outcomes), outcomes)
	}
}

func TestTrackerKeepsANameOfWhatMovesBetweenDirectories(t *testing.T) {
	stayed := 0
	for seed := range uint64(100) {
		m := laidOut(t)
		for _, name := range []string{"from", "to"} {
			must(t, os.Mkdir(filepath.Join(m.path, name), 0o700))
		}
		m.put(t, "from/a", []byte("x"))
		m.top.syncAll(m.path, nil)
		must(t, os.Rename(filepath.Join(m.path, "from/a"), filepath.Join(m.path, "to/a")))
		m.endAndLayOut(t, func() { m.powerLoss(engine.NewStreams(seed).Named("tracker"), new(fault.Plan), "broker-a") })
		content := m.content(t)
		if _, moved := content["to/a"]; !moved {
			stayed++
			if content["from/a"] != "x" {
				t.Fatalf("seed %d: the file is in neither directory: %v", seed, content)
			}
		}
		m.leave()
	}
	if stayed == 0 || stayed == 100 {
		t.Errorf("the rename was lost %d times in 100", stayed)
	}
}

// If a removal is lost, the file returns with its synced contents.
func TestTrackerBringsBackWhatWasSynced(t *testing.T) {
	back := 0
	for seed := range uint64(50) {
		m := laidOut(t)
		inside := filepath.Join(m.path, "d")
		must(t, os.Mkdir(inside, 0o700))
		m.put(t, "d/a", []byte("old"))
		m.syncs("d/a")
		m.find(inside).syncNames(inside)
		m.top.syncNames(m.path)
		m.put(t, "d/a", []byte("young"))
		m.endAndLayOut(t, func() {})
		m.put(t, "d/a", []byte("youngest"))
		m.syncs("d/a")
		must(t, os.RemoveAll(filepath.Join(m.path, "d")))
		m.endAndLayOut(t, func() { m.powerLoss(engine.NewStreams(seed).Named("tracker"), new(fault.Plan), "broker-a") })
		if got, here := m.content(t)["d/a"]; here {
			back++
			if got != "youngest" {
				t.Fatalf("seed %d: what was removed comes back as %q", seed, got)
			}
		}
		m.leave()
	}
	if back == 0 || back == 50 {
		t.Errorf("a removal was lost %d times in 50", back)
	}
}

func TestTrackerForgetsWhatAFailedSyncDrops(t *testing.T) {
	m := laidOut(t)
	m.put(t, "a", []byte("old"))
	m.syncs("a")
	m.put(t, "a", []byte("young"))
	m.find(filepath.Join(m.path, "a")).forget(filepath.Join(m.path, "a"))
	if got := m.content(t)["a"]; got != "old" {
		t.Errorf("reads show %q, want what the disk has", got)
	}
	m.leave()
}

// TestTrackerSyncsWrittenRanges checks that reading back only what was written misses nothing.
func TestTrackerSyncsWrittenRanges(t *testing.T) {
	m := laidOut(t)
	content := []byte("0123456789")
	m.put(t, "a", content)
	m.syncs("a")
	p := m.top.names["a"]
	write := func(at int, text string) {
		content = append(content[:at:at], append([]byte(text), content[min(at+len(text), len(content)):]...)...)
		m.put(t, "a", content)
	}
	overwrite := func(at int, text string) {
		p.overwrite(extent{int64(at), int64(at + len(text))})
		write(at, text)
	}
	for i, change := range []func(){
		func() { overwrite(4, "a"); overwrite(1, "b"); overwrite(7, "c") },
		func() { overwrite(9, "longer") },
		func() { overwrite(2, "d"); p.change(); write(5, "e"); overwrite(3, "f") },
		func() { overwrite(0, "g"); content = content[:4]; write(0, "g") },
	} {
		change()
		if m.syncs("a"); !bytes.Equal(p.file.synced, content) {
			t.Errorf("change %d: the synced bytes are %q, want %q", i, p.file.synced, content)
		}
	}
}
