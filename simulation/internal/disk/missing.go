package disk

import (
	"bytes"
	"fmt"

	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/wal"
)

// missing implements instanceDisk.
func (d *Disk) missing(p id.Partition, base id.Offset, sent []byte) string {
	why := "the partition has no log"
	for _, logs := range []map[id.Replica]*Twin{d.newest, d.earlier} {
		for _, t := range logs { // any order: one of them is enough
			if t.partition != p {
				continue
			}
			why = d.lacks(t, base, sent)
			if why == "" {
				return ""
			}
		}
	}
	return why
}

// lacks is like missing for one replica's log.
func (d *Disk) lacks(t *Twin, base id.Offset, sent []byte) string {
	if base < t.front {
		return "" // it was durable, and has been deleted since
	}
	i := t.holding(base)
	if i == len(t.entries) || t.entries[i].base != base {
		return fmt.Sprintf("replica %d has no batch that starts at that offset", t.owner)
	}
	e := t.entries[i]
	b := d.device.volume.Synced(t.path(e.segment))
	if e.at+e.size > int64(len(b)) {
		return fmt.Sprintf("segment %s is synced only up to byte %d, but the batch ends at byte %d",
			SegmentFile(e.segment), len(b), e.at+e.size)
	}
	frame, err := wal.ParseFrame(b[e.at:e.at+e.size], t.owner)
	if err != nil {
		return "the synced data at that offset is corrupt"
	}
	if !bytes.Equal(frame.Entry.Payload[batch.HeaderSize:], sent[batch.HeaderSize:]) {
		return "the disk has different records at that offset"
	}
	return ""
}
