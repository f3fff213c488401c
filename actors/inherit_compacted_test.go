package actors

import (
	"errors"
	"fmt"
	"testing"

	"troupe/actors/internal/scrub"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal"
)

// The survivor has copied the leader's segments, but has not installed the snapshot. Its log ends
// with a batch that was never committed and that spans the end of those segments.
func TestRecoveryKeepsCompactedDataBeyondTheLog(t *testing.T) {
	c := newWALCluster(t, 5, Limits{})
	c.put(0, 100, "old")
	c.compact(c.brokers[2:]...)
	survivor, others := c.leader(c.p), c.followers()
	for _, b := range others {
		c.split(survivor, b, true)
	}
	survivor.node.Router().Produce(c.p, partitions.Produce{
		Batch: keyedBatch(t, c.now, 0, 90, []byte("uncommitted")), Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation,
	}, func(partitions.ProduceAnswer) {})
	c.run()
	survivor.kill()
	clear(c.cut)
	c.put(60, 80, "")
	c.put(0, 20, "new")
	c.compact(others...)
	leader := c.leader(c.p)
	d, replica := c.disks[survivor], c.disks[survivor].Replicas(c.p)[0]
	d.closeLogs()
	log, err := d.Open(c.p, replica)
	if err != nil {
		t.Fatal(err)
	}
	store := log.Compacted()
	for _, s := range c.manifest(leader).Segments {
		err = errors.Join(err, copySegment(c.log(leader).Compacted(), store, s))
	}
	if err = errors.Join(err, store.Install(store.Manifest(), c.manifest(leader)), log.Close()); err != nil {
		t.Fatal(err)
	}
	for _, b := range others {
		b.kill()
	}
	survivor.start()
	c.until("open", func() bool { return c.local(survivor).Compaction.End == 140 })
	if err := c.brokers[0].recover(c.p, survivor.id); err != nil {
		t.Fatal(err)
	}
	c.checkLeading(survivor)
	if got := c.log(survivor).Recovered().Base.RequiredEnd; got != 140 {
		t.Errorf("the heir's base requires the compacted end %d, want 140", got)
	}
	c.put(20, 30, "after the recovery")
	if end := c.local(survivor).HighWatermark; end != 190+partitions.InheritedOffsets+10 {
		t.Errorf("the log ends at offset %d", end)
	}
	c.assign(survivor, c.brokers[0], c.brokers[1])
	c.checkLeading(c.brokers[0])
	c.compact(survivor, c.brokers[0], c.brokers[1])
	c.checkLeading(c.brokers[1])
}

// Each attempt fails from a later storage step on, and the next one must complete the heir.
func TestInheritCompactedResumes(t *testing.T) {
	c, _ := compactedCluster(t, Limits{})
	b := c.brokers[0]
	d, survivor, want := c.disks[b], c.local(b).Replica, c.manifest(b)
	b.kill()
	d.closeLogs()
	for failAt, failed := 1, true; failed; failAt++ {
		heir, steps := partitions.Placed{Replica: id.Replica(1000 + failAt), Node: b.id}, 0
		d.fail = func(s wal.Step) error {
			if d.directory.Registered(heir.Replica) { // a failed creation would stop the directory
				steps++
			}
			if steps >= failAt {
				return errors.New("injected error")
			}
			return nil
		}
		failed = Inherit(d, c.p, survivor, heir) != nil
		d.fail = nil
		if err := Inherit(d, c.p, survivor, heir); err != nil {
			t.Fatalf("after a failure at step %d: %v", failAt, err)
		}
		log, err := d.Open(c.p, heir.Replica)
		if err != nil {
			t.Fatal(err)
		}
		found, got := log.Recovered(), partitions.ManifestOf(log)
		for _, s := range want.Segments {
			err = errors.Join(err, scrub.CheckSegment(log.Compacted(), s, true))
		}
		if err = errors.Join(err, log.Discard()); err != nil || found.Damage != nil || partitions.Unfinished(found, survivor) ||
			found.Base.RequiredEnd != want.Through || fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("after a failure at step %d: %v, %+v, manifest %+v", failAt, err, found, got)
		}
		if !failed && failAt < 3*len(want.Segments) {
			t.Errorf("the copy took only %d steps", failAt)
		}
	}
}
