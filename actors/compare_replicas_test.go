package actors

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"troupe/actors/admin"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// compare compares a partition's replicas through one broker, range by range until the end or a
// difference. It returns the last result and the number of ranges.
func (b *testBroker) compare(p id.Partition, q partitions.Compare) (c partitions.Comparison, pieces int) {
	b.cluster.t.Helper()
	for {
		var got responses[partitions.Comparison]
		admin.New(b.node.Router()).Compare(p, q, got.take)
		b.cluster.until("compared", func() bool { return len(got.all) > 0 })
		c = got.only(b.cluster.t)
		pieces++
		q = partitions.Compare{From: c.Through + 1, End: c.End}
		for _, r := range c.Replicas {
			if r.Verdict != partitions.VerdictEqual {
				return c, pieces
			}
		}
		if c.Err != nil || c.Through >= c.End {
			return c, pieces
		}
	}
}

// verdicts lists the verdicts, in broker order.
func verdicts(c partitions.Comparison) string {
	s := ""
	slices.SortFunc(c.Replicas, func(a, b partitions.Compared) int { return int(a.Node) - int(b.Node) })
	for _, r := range c.Replicas {
		s += fmt.Sprintf("%d %v ", uint64(r.Node), r.Verdict)
		if r.Verdict == partitions.VerdictDiffers {
			s += fmt.Sprintf("at %d ", r.Offset)
		}
	}
	return strings.TrimSpace(s)
}

// The replicas of a partition compare equal through any broker. One whose log was silently changed
// is found, with the differing batch, wherever that is.
func TestComparisonFindsTheBatchThatDiffers(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	topic := c.create(c.brokers[0], "t", 1, c.brokers...)
	p := id.Partition{Topic: topic.ID}
	for i := range 40 {
		c.brokers[i%3].produce(p, fmt.Sprintf("record %d", i))
	}
	c.settled("at rest", everywhere(3))
	for _, b := range c.brokers {
		got, _ := b.compare(p, partitions.Compare{})
		if d := cmp.Diff("1 equal 2 equal 3 equal", verdicts(got)); d != "" || got.HighWatermark != 40 || got.Through != got.End || got.Offset != 39 {
			t.Errorf("broker %d: %s %+v", b.id, d, got)
		}
	}
	for _, offset := range []id.Offset{0, 17, 39} {
		b := c.brokers[2]
		restore := b.disk.falsify(b.disk.Replicas(p)[0], offset)
		got, _ := c.brokers[0].compare(p, partitions.Compare{})
		if d := cmp.Diff(fmt.Sprintf("1 equal 2 equal 3 differs at %d", offset), verdicts(got)); d != "" {
			t.Error(d)
		}
		restore()
	}
	if got, _ := c.brokers[0].compare(p, partitions.Compare{}); verdicts(got) != "1 equal 2 equal 3 equal" {
		t.Errorf("restored, and: %s", verdicts(got))
	}
}

// Records that are written during a comparison are left out, and its ranges are consecutive.
func TestComparisonGoesInPieces(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	topic := c.create(c.brokers[0], "t", 1, c.brokers...)
	p := id.Partition{Topic: topic.ID}
	large := strings.Repeat("x", 900<<10)
	for range 12 {
		c.brokers[0].produce(p, large)
	}
	c.settled("at rest", everywhere(3))
	var got responses[partitions.Comparison]
	admin.New(c.brokers[1].node.Router()).Compare(p, partitions.Compare{}, got.take)
	c.until("a piece", func() bool { return len(got.all) > 0 })
	first := got.only(t)
	if first.Through >= first.End || first.Bytes < admin.CompareBytes || first.Bytes > admin.CompareBytes+2<<20 {
		t.Errorf("the first piece: %+v", first)
	}
	c.brokers[0].produce(p, "later")
	last, pieces := c.brokers[1].compare(p, partitions.Compare{From: first.Through + 1, End: first.End})
	if last.End != first.End || last.Through != first.End || pieces < 2 || verdicts(last) != "1 equal 2 equal 3 equal" {
		t.Errorf("after %d more pieces: %+v", pieces, last)
	}
}

// A replica that is unreachable, quarantined or alone is excluded with a reason. The others are
// compared.
func TestComparisonWithoutSome(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	topic := c.create(c.brokers[0], "t", 2, c.brokers...)
	p := id.Partition{Topic: topic.ID}
	c.brokers[0].produce(p, "a")
	c.settled("at rest", everywhere(3))
	c.brokers[2].kill()
	c.leader(p)
	got, _ := c.brokers[0].compare(p, partitions.Compare{})
	if verdicts(got) != "1 equal 2 equal 3 uncompared" || got.Replicas[2].Reason != "its broker is unreachable" {
		t.Errorf("%s: %+v", verdicts(got), got)
	}
	c.brokers[1].kill()
	got, _ = c.brokers[0].compare(p, partitions.Compare{})
	if verdicts(got) != "1 uncompared 2 uncompared 3 uncompared" {
		t.Errorf("alone: %s", verdicts(got))
	}
	got, _ = c.brokers[0].compare(id.Partition{Topic: 99}, partitions.Compare{})
	if got.Err == nil {
		t.Error("a partition that is none is compared")
	}
}

// falsify changes the batch at an offset of one replica's log, like damage that no checksum
// detects, and returns a function that undoes that.
func (d *memoryDisk) falsify(r id.Replica, offset id.Offset) (restore func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	m := d.replicas[r]
	for i := range m.entries {
		e := &m.entries[i]
		if h, err := batch.ParseHeader(e.Payload); e.Type == partitions.EntryBatch && err == nil && h.BaseOffset == offset {
			before := e.Payload
			e.Payload = slices.Clone(before)
			e.Payload[len(before)-1] ^= 1
			return func() { e.Payload = before }
		}
	}
	panic("there is no such batch")
}
