package actors

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"troupe/actors/admin"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/wal"
)

// alteredLog returns a valid batch with other values in place of the one that holds an offset.
type alteredLog struct {
	*wal.Log
	t      *testing.T
	offset *id.Offset
}

func (l alteredLog) ReadBatches(from, until id.Offset, maxBytes int) ([][]byte, error) {
	batches, err := l.Log.ReadBatches(from, until, maxBytes)
	for i, raw := range batches {
		records, _ := batch.Decode(nil, raw, 1<<20)
		if *l.offset < records[0].Offset || *l.offset > records[len(records)-1].Offset {
			continue
		}
		b := batch.NewBuilder(batch.Gzip)
		for _, r := range records {
			if r.Offset == *l.offset {
				r.Value = []byte("altered")
			}
			b.Append(r.Timestamp, r.Key, r.Value, r.Headers)
		}
		if batches[i], err = b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence); err != nil {
			l.t.Error(err)
		}
		batch.Stamp(batches[i], records[0].Offset, 1)
	}
	return batches, err
}

type alteredDisk struct {
	Disk
	alteredLog
}

func (d alteredDisk) Open(p id.Partition, r id.Replica) (partitions.Log, error) {
	log, err := d.Disk.Open(p, r)
	if real, ok := log.(*wal.Log); ok {
		return alteredLog{real, d.t, d.offset}, err
	}
	return log, err
}

func (c *walCluster) compareOnce(q partitions.Compare) partitions.Comparison {
	var got responses[partitions.Comparison]
	admin.New(c.brokers[0].node.Router()).Compare(c.p, q, got.take)
	c.until("compared", func() bool { return len(got.all) > 0 })
	return got.only(c.t)
}

func TestCompareCompacted(t *testing.T) {
	c, segments := compactedCluster(t, Limits{})
	const equal = "1 equal 2 equal 3 equal"
	compacted := partitions.Compare{Scope: partitions.CompareCompacted}
	if got := c.compareOnce(partitions.Compare{Scope: partitions.CompareLog}); verdicts(got) != equal || got.CompactedEnd != 150 {
		t.Errorf("the log: %+v", got)
	}
	if got := c.compareOnce(partitions.Compare{}); !strings.Contains(got.Replicas[0].Reason, "upgrade the client") {
		t.Errorf("a client that compares only logs: %+v", got)
	}
	if got := c.compareOnce(compacted); verdicts(got) != equal || got.Records != 100 || got.NextOffset != 150 || got.Pending {
		t.Errorf("the compacted data: %+v", got)
	}

	b, offset, configure := c.brokers[2], id.Offset(-1), c.configure
	c.configure = func(b *testBroker, o *Options) {
		configure(b, o)
		o.Seams.Disk = alteredDisk{o.Seams.Disk, alteredLog{t: t, offset: &offset}}
	}
	b.restart(0)
	c.until("open", func() bool { return c.intact(b) })
	for _, offset = range []id.Offset{50, 117, 149} {
		if got := c.compareOnce(compacted); verdicts(got) != fmt.Sprint("1 equal 2 equal 3 differs at ", offset) {
			t.Errorf("altered at offset %d: %+v", offset, got)
		}
	}
	offset = -1
	c.pass(time.Second) // the replica learns its leader

	c.corrupt(b, segments[1].Name())
	if got := c.compareOnce(compacted); verdicts(got) != "1 equal 2 equal 3 uncompared" || got.Pending {
		t.Errorf("with a damaged segment: %+v", got)
	}
	c.until("repaired", func() bool { return c.intact(b) })

	c.disks[b].fail = func(s wal.Step) error {
		if s.Kind == wal.StepWrite && strings.Contains(s.Path, "manifest") { // fails the pass, but not the log
			return errors.New("injected error")
		}
		return nil
	}
	c.put(0, 10, "newer")
	c.compact(c.brokers[:2]...)
	c.until("open", func() bool { return c.local(b).Compaction.End > 0 })
	if got := c.compareOnce(compacted); verdicts(got) != "1 equal 2 equal 3 uncompared" || !got.Pending {
		t.Errorf("with a replica that is a pass behind: %+v", got)
	}
	c.disks[b].fail = nil
	c.within(2*time.Minute, "equal", func() bool { return verdicts(c.compareOnce(compacted)) == equal })
}

// A digest covers about maxBytes, and consecutive ranges cover every record once.
func TestRecordDigestsAreBounded(t *testing.T) {
	c := newWALCluster(t, 3, Limits{})
	c.put(0, 100, strings.Repeat("x", 9000))
	c.put(100, 200, strings.Repeat("y", 9000))
	c.compact(c.brokers...)
	j, records, ranges := env.NewJob(c.log(c.brokers[0]), new(atomic.Bool)), int64(0), 0
	for from := id.Offset(0); from < 200; ranges++ {
		d, err := digestRecords(j, &recordDigestRequest{from: from, end: 200, maxBytes: 1})
		if err != nil || d.Next <= from || d.Bytes > digestReadBytes {
			t.Fatalf("from offset %d: %+v, %v", from, d, err)
		}
		from, records = d.Next, records+d.Records
	}
	if records != 200 || ranges < 2 {
		t.Errorf("%d records in %d ranges", records, ranges)
	}
}
