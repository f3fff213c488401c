package replica_test

import (
	"encoding/binary"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

func batchFrom(t *testing.T, base id.Offset, producer id.Producer) []byte {
	b := batch.NewBuilder(batch.None)
	b.Append(1, nil, nil, nil)
	b.Append(1, nil, nil, nil)
	built, err := b.Build(producer, 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	batch.Stamp(built, base, 1)
	return built
}

// TestEveryEntryTypeAppliesAlike compares the state that a running replica, a restarted one, a trim
// and a quarantine derive from one log.
func TestEveryEntryTypeAppliesAlike(t *testing.T) {
	g := newGroup(t, 1, 1)
	g.plain = true
	g.crash(1)
	g.start(1)
	m := g.members[g.lead()]
	g.produce(1)
	g.add(2, empty(2))
	g.assign(1, 1, 2)
	g.tick(50)
	g.settle()
	g.crash(1)
	for _, e := range []partitions.Entry{
		{Type: partitions.EntryGap, Payload: partitions.Gap{First: 1, Next: 10}.AppendTo(nil), AppendTime: g.now},
		{Type: partitions.EntryBatch, Payload: batchFrom(t, 10, 7), AppendTime: g.now + 5},
		{Type: partitions.EntryCompaction, Payload: partitions.CompactionPoint{Through: 12, Settled: 1}.AppendTo(nil), AppendTime: g.now + 5},
		{Type: partitions.EntryLogStart, Payload: binary.LittleEndian.AppendUint64(nil, 12), AppendTime: g.now + 5},
		{Type: partitions.EntryBegin, Payload: partitions.Begin{ID: "a", Producer: 8, Number: 1}.AppendTo(nil), AppendTime: g.now + 5},
		{Type: partitions.EntryEmpty},
	} {
		e.Index, e.Term = m.log.last()+1, m.log.state.Term
		m.log.entries = append(m.log.entries, e)
	}
	m.log.state.Commit = m.log.last()
	_ = m.log.Sync()
	types := map[partitions.EntryType]bool{}
	for _, e := range m.log.entries {
		types[e.Type] = true
	}
	if s := replica.NewQuarantine(m.log, partitions.ErrDamaged).Status(partitions.Status{}); s.LogStart != 12 || s.HighWatermark != 12 {
		t.Errorf("a quarantine serves offsets %d to %d", s.LogStart, s.HighWatermark)
	}

	g.start(1)
	restarted := m.saving // a new log start asks for a checkpoint
	if len(types) != int(partitions.EntryBegin) || restarted == nil || restarted.NextOffset != 12 || len(restarted.Producers) != 1 {
		t.Fatalf("entries of types %v lead to %+v", types, restarted)
	}
	saving := m.saving
	m.saving = nil // no trim yet, so that replica 2 gets entries and not a snapshot
	g.lead()
	g.tick(10)
	g.settle()
	m.saving = saving
	g.persist(1)
	m.replica.Rest() // trims as far as the saved checkpoint allows
	g.collect(1)
	g.settle()
	for name, c := range map[string]*partitions.Checkpoint{"live": g.members[2].log.checkpoint, "trim": m.log.base} {
		if diff := cmp.Diff(restarted, c, cmpopts.IgnoreFields(partitions.Checkpoint{}, "Index", "Term")); diff != "" {
			t.Errorf("-restart +%s:\n%s", name, diff)
		}
	}
}
