package wal

import (
	"maps"
	"slices"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/tier"
	"troupe/wal/internal/format"
	"troupe/wal/internal/offline"
)

// tieredScene is a log that was trimmed after one upload, and has had a second one since.
type tieredScene struct {
	*scene
	base          *partitions.Checkpoint
	first, second tier.State
	secondAt      id.Index // of its entry, which the newest checkpoint covers
}

func uploadedThrough(end id.Offset, attempt uint64) tier.State {
	m := tier.Manifest{Partition: testPartition, Name: tier.Name{Term: 1, Attempt: attempt}, End: end}
	_, state := m.Encode()
	return state
}

func (s *story) tierEntry(state tier.State) partitions.Entry {
	e := s.empty()
	e.Type, e.Payload = partitions.EntryTier, state.AppendTo(nil)
	s.entries[len(s.entries)-1] = e
	return e
}

func newTieredScene(t *testing.T) *tieredScene {
	w := &crashedLog{bench: newBench(t, Options{SegmentBytes: 2048}), story: newStory()}
	s, l, story := &tieredScene{scene: &scene{crashedLog: w}}, w.open(), w.story
	write := func() {
		for range 4 {
			story.commit(t, l, story.batches(3, 300)...)
		}
	}
	checkpoint := func(at id.Index, state tier.State) *partitions.Checkpoint {
		c := story.baseAt(at)
		c.LogStart, c.Tier = 0, state
		return c
	}
	story.commit(t, l, story.empty())
	write()
	s.first = uploadedThrough(story.offset, 1)
	story.commit(t, l, story.tierEntry(s.first))
	write()
	must(t, l.SaveCheckpoint(checkpoint(story.next-1, s.first)))
	end, err := l.FrontEnd(s.first.End, story.next-1)
	must(t, err)
	s.base = checkpoint(end, s.first)
	must(t, l.DropFront(s.base))

	s.second, s.secondAt = uploadedThrough(story.offset, 2), story.next
	story.commit(t, l, story.tierEntry(s.second))
	write()
	must(t, l.SaveCheckpoint(checkpoint(story.next-1, s.second)))
	write()
	story.commit(t, l)
	must(t, l.Close())
	w.kill()
	w.files, w.options.SegmentBytes = w.read(), 1<<20
	s.names = slices.Sorted(maps.Keys(w.files))
	return s
}

// recovered opens the log as a broker does.
func (s *tieredScene) recovered() partitions.Recovered {
	s.start()
	defer s.kill()
	l := s.open()
	defer l.Close()
	return l.Recovered()
}

func TestLogThatStartsInTheTierIsNotDamaged(t *testing.T) {
	t.Parallel()
	s := newTieredScene(t)
	if s.base.NextOffset == 0 {
		t.Fatal("nothing was trimmed")
	}
	base := format.BaseName(s.base.Index)
	for name, c := range map[string]struct {
		files map[string][]byte
		want  offline.Health
	}{
		"intact":       {nil, offline.HealthWhole},
		"corrupt base": {map[string][]byte{base: []byte("corrupt")}, offline.HealthSpare},
		"missing base": {map[string][]byte{base: nil}, offline.HealthSpare},
	} {
		o, i := s.inspectWith(c.files)
		must(t, o.Close())
		if i.Health() != c.want || i.Tier != s.second || i.LogStart != 0 {
			t.Errorf("%s: %+v, tier %+v, log start %d", name, i.Findings, i.Tier, i.LogStart)
		}
		if found := s.recovered(); found.Damage != nil || found.TierState() != s.second {
			t.Errorf("%s: a broker finds %+v, and tier %+v", name, found.Damage, found.TierState())
		}
	}
}

func TestInspectAppliesTierEntries(t *testing.T) {
	t.Parallel()
	s := newTieredScene(t)
	checkpoints := format.IndicesOf(s.names, format.CheckpointPrefix)
	o, i := s.inspectWith(map[string][]byte{format.CheckpointName(slices.Max(checkpoints)): nil})
	must(t, o.Close())
	var saved tier.State
	for _, c := range i.Checkpoints {
		saved = saved.Newer(c.Checkpoint.Tier)
	}
	if saved != s.first || i.Tier != s.second {
		t.Errorf("saved %+v, applied %+v", saved, i.Tier)
	}
}

// TestRepairKeepsTierState loses each segment up to the one with the newest tier entry, with and
// without the base.
func TestRepairKeepsTierState(t *testing.T) {
	t.Parallel()
	s := newTieredScene(t)
	for _, first := range format.SegmentNames(s.names) {
		for _, withBase := range []bool{true, false} {
			if first > s.secondAt {
				continue
			}
			name := format.SegmentName(first)
			files := map[string][]byte{name: make([]byte, len(s.files[name]))}
			if !withBase {
				files[format.BaseName(s.base.Index)] = nil
			}
			loss, status := s.repair(s.inspectWith(files))
			found := s.recovered()
			if loss.TierEnd != s.second.End || status.Tier.End != s.second.End || status.LogStart != 0 ||
				withBase && found.Base.Tier != s.second {
				t.Errorf("without %s: loss %+v, status %+v, base %+v", name, loss, status, found.Base)
			}
		}
	}
}

func TestSalvageKeepsTierState(t *testing.T) {
	t.Parallel()
	s := newTieredScene(t)
	name := s.segments()[1]
	for _, base := range [][]byte{s.files[format.BaseName(s.base.Index)], []byte("corrupt"), nil} {
		s.put(map[string][]byte{name: make([]byte, len(s.files[name])), format.BaseName(s.base.Index): base})
		s.start()
		from, lost, err := s.directory.Salvage(testPartition, testReplica)
		must(t, err)
		heir, err := partitions.Salvage(from, lost, false, partitions.Placed{Replica: testReplica + 1, Node: 9})
		must(t, err)
		if c, _ := heir.Birth(); len(lost) == 0 || c.Tier != s.second || c.LogStart != 0 || heir.Newest().Tier != s.second {
			t.Errorf("with a base of %d bytes: lost %v, and the heir starts from %+v", len(base), lost, c)
		}
		must(t, from.Close())
		s.kill()
	}
}
