package wal

import (
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

var keyedQueue = &queues.Config{
	Name: "q", Topic: testPartition.Topic, LockDuration: time.Minute, DeliveryLimit: 5, MaxLocks: 100,
}

// appendQueueEntries appends n queue entries to the log, and no record.
func (k *keyedLog) appendQueueEntries(n int) {
	k.t.Helper()
	want := k.replica.Status().Last + id.Index(n)
	for i := range n {
		offset := queues.End
		if k.replica.Status().Last%2 == 0 {
			offset = 0
		}
		k.replica.Queues().Handle(partitions.Request(i+1), queues.Request{Op: queues.OpReset, Queue: 1, Offset: offset}, k.now)
		must(k.t, k.settle())
	}
	if last := k.replica.Status().Last; last != want {
		k.t.Fatalf("the log ends at entry %d, want %d", last, want)
	}
}

// Segments of queue entries leave the log although the partition gets no new record.
func TestQueueEntriesAreTrimmed(t *testing.T) {
	for name, removeRecords := range map[string]func(k *keyedLog){
		"deleted":   func(k *keyedLog) { k.deleteBelow(k.end()) },
		"compacted": (*keyedLog).compact,
	} {
		t.Run(name, func(t *testing.T) {
			k := newKeyedLog(t, Options{})
			defer func() { must(t, k.log.Discard()) }()
			k.produce(10)
			removeRecords(k)
			for when, free := range map[string]func(){
				"a checkpoint": k.replica.SaveCheckpoint,
				"a rest":       func() { must(t, k.log.Rest()); k.replica.Rest() },
			} {
				k.appendQueueEntries(110)
				before := len(k.log.segments)
				free()
				must(t, k.settle())
				if after := len(k.log.segments); before < 3 || after != 1 {
					t.Errorf("%d segments before %s, and %d after it", before, when, after)
				}
			}
			k.check("after the trims", k.replica.Status().LogStart)
		})
	}
}

// One new record is too little for a pass, but the queue entries that it keeps on disk are not.
func TestQueueEntriesTriggerCompaction(t *testing.T) {
	k := newKeyedLog(t, Options{})
	defer func() { must(t, k.log.Discard()) }()
	k.produce(20)
	k.compact()
	settings := keyedSettings
	settings.Compaction.DirtyRatio, settings.Compaction.SegmentMillis = 0.5, 1
	k.replica.Configure(settings)
	k.produce(1)
	tick := func() {
		for range 2 { // the first one may only raise Settled
			k.now.Time, k.now.Elapsed = k.now.Time+10, k.now.Elapsed+10*time.Millisecond
			k.replica.Compaction().Tick(k.now, true)
			must(t, k.settle())
			must(t, k.finish())
		}
	}
	tick()
	if k.manifest().Through == k.end() {
		t.Fatal("one batch has triggered a pass")
	}
	k.appendQueueEntries(150)
	tick()
	if k.manifest().Through != k.end() || len(k.log.segments) > 1 {
		t.Errorf("compacted through %d of %d, and %d segments remain", k.manifest().Through, k.end(), len(k.log.segments))
	}
}
