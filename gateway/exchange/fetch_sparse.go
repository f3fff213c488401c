package exchange

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
)

// replaceHoles prepares a part for a Kafka client, and returns by how many bytes it has grown.
//
// Offsets have no record if they were aborted, compacted, lost in a repair, or missing from a backup.
// Several clients mishandle a batch without records: kafkajs repeats the fetch, kafka-go rewinds or
// panics, and librdkafka does not move the position that it commits. All of them accept a jump to
// the next record or marker. So holes are removed, and if the part ends in offsets without records,
// a synthetic marker takes the last of them.
//
// kafka-go passes markers to the application, so none is added if the part has other batches and
// the partition has more to read. The next fetch then starts after those batches.
func (p *FetchPart) replaceHoles(isolation partitions.Isolation) (grown int) {
	if p.Next <= p.Offset || p.Err != nil && len(p.Batches) == 0 {
		return 0
	}
	if !p.skipped && !slices.ContainsFunc(p.Batches, isHole) {
		return 0
	}
	kept := slices.DeleteFunc(slices.Clone(p.Batches), isHole) // the list may be the broker's
	end := p.Offset
	if len(kept) > 0 {
		end = NextOffset(kept[len(kept)-1])
	}
	if end < p.Next && (len(kept) == 0 || p.Next >= isolation.End(p.HighWatermark, p.Withheld)) {
		kept, end = append(kept, batch.SyntheticMarker(p.Next-1, p.markerEpoch())), p.Next
	}
	before := p.bytes
	p.Batches, p.Next, p.bytes = kept, end, bytesOf(kept)
	return p.bytes - before
}

// markerEpoch returns the leader epoch for a synthetic marker before Next. Epochs must not fall from
// one batch to the next, because librdkafka orders positions by epoch first. So the current term is
// valid only at the high watermark.
func (p *FetchPart) markerEpoch() int32 {
	if p.Err == nil && p.Next == p.HighWatermark && p.Term > 0 {
		return int32(p.Term)
	}
	return -1
}

func isHole(b []byte) bool { return len(b) == batch.HeaderSize }
