package actors

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func (w *testWorld) deleteRecords(p id.Partition, before id.Offset) partitions.DeleteAnswer {
	w.t.Helper()
	a := &responses[partitions.DeleteAnswer]{}
	w.node.Router().DeleteRecords(p, partitions.DeleteRecords{Before: before}, a.take)
	w.run()
	return a.only(w.t)
}

// Deleted records leave the disk, and stay deleted.
func TestDeleteRecords(t *testing.T) {
	w := newWorld(t)
	topic := w.create("orders", 1)
	p := id.Partition{Topic: topic.ID}
	for _, v := range []string{"a", "b", "c", "d"} {
		if err := w.produce(p, v).Err; err != nil {
			t.Fatal(err)
		}
	}
	if a := w.deleteRecords(p, 2); a.Err != nil || a.LogStart != 2 || a.HighWatermark != 4 {
		t.Fatalf("deleted: %+v", a)
	}
	w.run()
	m := w.memory(topic, 0)
	if m.base.NextOffset != 2 {
		t.Fatalf("the log continues from offset %d, want 2", m.base.NextOffset)
	}
	var bounds *partitions.RangeError
	for range 2 {
		if a := w.fetch(p, 1); !errors.As(a.Err, &bounds) || bounds.LogStart != 2 {
			t.Fatalf("fetch of what was deleted: %v", a.Err)
		}
		if got := values(t, w.fetch(p, 2).Batches); !slices.Equal(got, []string{"c", "d"}) {
			t.Fatalf("what is left: %q", got)
		}
		w.crash()
	}
	if a := w.deleteRecords(p, 5); !errors.Is(a.Err, partitions.ErrOffsetOutOfRange) {
		t.Fatalf("beyond the end: %+v", a)
	}
	if a := w.deleteRecords(id.Partition{Topic: 99}, 0); !errors.Is(a.Err, partitions.ErrUnknownTopic) {
		t.Fatalf("no topic: %+v", a)
	}
	if a := w.deleteRecords(catalog.Partition(), partitions.EverythingSoFar); !errors.Is(a.Err, catalog.ErrInvalidName) {
		t.Fatalf("the catalog: %+v", a)
	}
}

// A read on the pool whose records are deleted meanwhile returns the log's new start.
func TestDeletedWhileRead(t *testing.T) {
	w := newWorld(t)
	topic := w.create("orders", 1)
	p := id.Partition{Topic: topic.ID}
	for _, v := range []string{"a", "b", "c"} {
		w.produce(p, v)
	}
	w.crash() // so that nothing is in the tail cache
	w.memory(topic, 0).onRead = func() error { return partitions.ErrOffsetOutOfRange }
	var bounds *partitions.RangeError
	if a := w.fetch(p, 0); !errors.As(a.Err, &bounds) || bounds.Asked != 0 || bounds.LogEnd != 3 {
		t.Fatalf("fetched: %+v", a)
	}
}

// A failed trim costs only disk space, and the partition's next start retries it.
func TestTrimFails(t *testing.T) {
	w := newWorld(t)
	topic := w.create("orders", 1)
	p := id.Partition{Topic: topic.ID}
	for _, v := range []string{"a", "b", "c"} {
		w.produce(p, v)
	}
	m := w.memory(topic, 0)
	m.onDrop = func() error { return errDisk }
	if a := w.deleteRecords(p, 2); a.Err != nil {
		t.Fatalf("deleted: %+v", a)
	}
	if s := w.status(p); !s.Ready || !strings.Contains(s.Problem, "cannot remove its oldest records") {
		t.Fatalf("status: %+v", s)
	}
	if a := w.produce(p, "d"); a.Err != nil || a.Base != 3 {
		t.Fatalf("produced: %+v", a)
	}
	m.onDrop = nil
	w.crash()
	if m := w.memory(topic, 0); m.base.NextOffset != 2 {
		t.Fatalf("the log continues from offset %d, want 2", m.base.NextOffset)
	}
}

// An idle partition retries a failed trim. Success clears that problem, but not a report of damage.
func TestTrimIsRetried(t *testing.T) {
	for _, damaged := range []bool{false, true} {
		w := newWorld(t)
		topic := w.create("orders", 1)
		p := id.Partition{Topic: topic.ID}
		for _, v := range []string{"a", "b", "c"} {
			w.produce(p, v)
		}
		w.crash() // so that nothing is in the tail cache
		m := w.memory(topic, 0)
		if damaged {
			m.onRead = func() error { return partitions.ErrDamaged }
			w.fetch(p, 2)
		}
		var log strings.Builder
		w.node.shared.log = slog.New(slog.NewTextHandler(&log, nil))
		before, attempts := w.status(p).Problem, 0
		m.onDrop = func() error {
			attempts++
			return errDisk
		}
		w.deleteRecords(p, 2)
		w.pass(DefaultLimits.RestartDelayMost)
		if got := w.status(p).Problem; attempts != 2 || got == "" || damaged != (got == before) {
			t.Fatalf("damaged %t: %d attempts, problem %q", damaged, attempts, got)
		}
		if !strings.Contains(log.String(), errDisk.Error()) {
			t.Errorf("damaged %t: the error is not in the log:\n%s", damaged, &log)
		}
		m.onDrop = nil
		w.pass(DefaultLimits.RestartDelayMost)
		if got := w.status(p).Problem; got != before || m.base.NextOffset != 2 {
			t.Errorf("problem %q, base at offset %d; want %q and 2", got, m.base.NextOffset, before)
		}
	}
}

func TestRetentionRecoversFromReadError(t *testing.T) {
	w := &testWorld{t: t, disk: newMemoryDisk(), now: 1_000_000}
	w.boot(func(o *Options) { o.Level = catalog.NewestLevel })
	topic := w.create("orders", 1)
	p := id.Partition{Topic: topic.ID}
	w.produce(p, "a")
	m := w.memory(topic, 0)
	m.onFindTime = func() error { return errDisk }
	if err := w.alter(catalog.AlterTopic{Topic: topic.ID, Set: map[string]string{"retention.ms": "1s"}}); err != nil {
		t.Fatal(err)
	}
	w.pass(time.Minute)
	if s := w.status(p); !strings.Contains(s.Problem, "cannot apply the topic's retention") {
		t.Fatalf("while reads fail, the problem is %q", s.Problem)
	}
	m.onFindTime = nil
	w.pass(time.Minute)
	if s := w.status(p); s.Problem != "" || s.LogStart != 1 {
		t.Errorf("problem %q, log start %d; want none and 1", s.Problem, s.LogStart)
	}
}

// A log that a failed trim has poisoned is reopened. Nothing acknowledged is lost.
func TestTrimPoisons(t *testing.T) {
	w := newWorld(t)
	topic := w.create("orders", 1)
	p := id.Partition{Topic: topic.ID}
	for _, v := range []string{"a", "b", "c"} {
		w.produce(p, v)
	}
	m := w.memory(topic, 0)
	m.onDrop = func() error {
		m.onSync = func() error { return errDisk }
		return errDisk
	}
	if a := w.deleteRecords(p, 2); a.Err != nil {
		t.Fatalf("deleted: %+v", a)
	}
	m.onDrop, m.onSync = nil, nil
	w.pass(w.node.shared.limits.RestartDelayMost)
	if got := values(t, w.fetch(p, 2).Batches); !slices.Equal(got, []string{"c"}) {
		t.Fatalf("what is left: %q", got)
	}
	if m.open != 1 || m.base.NextOffset != 2 {
		t.Fatalf("opened %d times, base at offset %d", m.open, m.base.NextOffset)
	}
}

// Time-based retention deletes records even while the replica is idle.
func TestRetentionOfAnIdleTopic(t *testing.T) {
	w := &testWorld{t: t, disk: newMemoryDisk(), now: 1_000_000}
	w.boot(func(o *Options) { o.Level = catalog.NewestLevel })
	topic := w.create("orders", 1)
	p := id.Partition{Topic: topic.ID}
	w.produce(p, "a")
	w.produce(p, "b")
	w.pass(time.Minute)
	if s := w.status(p); s.LogStart != 0 {
		t.Fatalf("without a setting the log begins at %d", s.LogStart)
	}
	if err := w.alter(catalog.AlterTopic{Topic: topic.ID, Set: map[string]string{"retention.ms": "1h"}}); err != nil {
		t.Fatal(err)
	}
	w.pass(30 * time.Minute)
	w.produce(p, "c")
	w.pass(20 * time.Minute)
	if s := w.status(p); s.LogStart != 0 {
		t.Fatalf("after less than an hour the log begins at %d", s.LogStart)
	}
	w.pass(20 * time.Minute)
	if s := w.status(p); s.LogStart != 2 || s.HighWatermark != 3 {
		t.Fatalf("after more than an hour the log holds %d to %d, want 2 to 3", s.LogStart, s.HighWatermark)
	}
	if m := w.memory(topic, 0); m.base.NextOffset != 2 {
		t.Errorf("the disk begins with offset %d", m.base.NextOffset)
	}
	if err := w.alter(catalog.AlterTopic{Topic: topic.ID, Unset: []string{"retention.ms"}}); err != nil {
		t.Fatal(err)
	}
	w.pass(2 * time.Hour)
	if s := w.status(p); s.LogStart != 2 {
		t.Errorf("kept for ever, the log begins at %d", s.LogStart)
	}
}
