package topic

import (
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

func TestSizeAfterCompaction(t *testing.T) {
	p := &client.CompactionProgress{
		Before: protocol.DescribedPartition{HighWatermark: 110, Bytes: 9050, Compaction: &client.CompactionState{End: 10, Bytes: 50, LogBytes: 1000}},
		Now:    protocol.DescribedPartition{HighWatermark: 110, Bytes: 9070, Compaction: &client.CompactionState{End: 110, Bytes: 70, LogBytes: 1000}},
	}
	if got := sizeAfter(p); got != 70 {
		t.Errorf("without newer records: %d bytes", got)
	}
	p.Now.HighWatermark, p.Now.Compaction.LogBytes = 115, 1050
	if got := sizeAfter(p); got != 120 {
		t.Errorf("with 5 newer records of 10 bytes: %d bytes", got)
	}
}

func TestCompactionMeter(t *testing.T) {
	all := []client.CompactionProgress{
		{Partition: 0, Done: true, Percent: 100, Before: protocol.DescribedPartition{Bytes: 100}},
		{Partition: 1, Percent: 20, Waiting: "no disk space", Before: protocol.DescribedPartition{Bytes: 300}},
	}
	const waiting, line = "partition 1 is waiting: no disk space\n", "compacting t: 40%, 1 of 2 partitions done, "
	const erase = "\r\x1b[K"
	for live, want := range map[bool]string{
		false: waiting + line + "10s\n",
		true:  erase + waiting + erase + line + "1s" + erase + line + "10s" + erase + line + "11s" + erase,
	} {
		var out strings.Builder
		m := &compactionMeter{out: &out, live: live, topic: "t"}
		for _, seconds := range []time.Duration{1, 10, 11} {
			m.show(all, m.began.Add(seconds*time.Second))
		}
		m.clear()
		if out.String() != want {
			t.Errorf("on a terminal %v: got %q, want %q", live, out.String(), want)
		}
	}
}
