package replica_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// unreadable is a state machine whose Restore fails with reason.
type unreadable struct{ reason error }

func (u unreadable) Apply(id.Offset, []byte) any { return nil }

func (u unreadable) Snapshot() []byte { return nil }

func (u unreadable) Restore([]byte) error { return u.reason }

// summing is a state machine that depends on every batch and on their order.
type summing struct {
	next id.Offset
	sum  uint64
}

func (s *summing) Apply(base id.Offset, b []byte) any {
	h, err := batch.ParseHeader(b)
	if err != nil || base != s.next || h.BaseOffset != base {
		panic(fmt.Sprintf("a batch at offset %d (%v) is applied behind %d", base, err, s.next))
	}
	s.next = h.NextOffset()
	s.sum = s.sum*31 + uint64(crc32.ChecksumIEEE(b))
	return nil
}

func (s *summing) Snapshot() []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, uint64(s.next)), s.sum)
}

func (s *summing) Restore(b []byte) error {
	s.next, s.sum = id.Offset(binary.LittleEndian.Uint64(b)), binary.LittleEndian.Uint64(b[8:])
	return nil
}

// TestFoldOfATrimmedLog trims a log step by step, and starts new members from its base: a snapshot
// of a state machine that only the trim has run.
func TestFoldOfATrimmedLog(t *testing.T) {
	g := newGroup(t, 1, 3)
	newcomer := id.Replica(4)
	for range 5 {
		leader := g.lead()
		for range 10 {
			g.produce(leader)
			g.settle()
		}
		end := g.members[leader].replica.Status().HighWatermark
		g.members[leader].replica.DeleteRecords(partitions.DeleteRecords{Before: end - 3}, moment(g.now))
		g.collect(leader)
		g.settle()
		log := g.members[leader].log
		if log.base.NextOffset != end-3 || len(log.base.Fold) == 0 {
			t.Fatalf("the log continues from offset %d with %x, want %d", log.base.NextOffset, log.base.Fold, end-3)
		}
		g.crash(leader)
		g.start(leader)
		g.lead()
		g.add(newcomer, empty(newcomer))
		g.assign(id.Offset(newcomer), newcomer, newcomer-1, newcomer-2)
		g.tick(60)
		if s := g.members[newcomer].replica.Status(); s.HighWatermark != end || s.Counts.SnapshotsInstalled == 0 {
			t.Fatalf("the new replica is at %d of %d, %d snapshots installed: %s", s.HighWatermark, end, s.Counts.SnapshotsInstalled, g.describe())
		}
		newcomer++
	}
}

// TestUnreadableFold opens a replica whose checkpoint has an unreadable state. That is damage,
// unless a newer release wrote it, in which case it must never be repaired.
func TestUnreadableFold(t *testing.T) {
	garbage := errors.New("garbage")
	for _, c := range []struct {
		reason  error
		damaged bool
	}{{garbage, true}, {partitions.ErrNewer, false}} {
		log := newFounderLog(1)
		checkpoint := *log.checkpoint
		checkpoint.Fold = []byte("state")
		log.checkpoint = &checkpoint
		_, err := replica.New(replica.Options{Partition: id.Partition{Topic: 1}, Replica: 1, Node: 1, Log: log, Fold: func() partitions.StateMachine { return unreadable{c.reason} }}, partitions.Moment{})
		if !errors.Is(err, c.reason) || errors.Is(err, partitions.ErrDamaged) != c.damaged {
			t.Errorf("%v: %v", c.reason, err)
		}
	}
}
