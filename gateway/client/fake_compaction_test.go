package client

import (
	"encoding/binary"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// The methods in this file need fakeBroker.mu, and work on the topic "t".

func (b *fakeBroker) locked(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
}

func (b *fakeBroker) describe(m *protocol.DescribeTopicRequest) *protocol.DescribeTopicResponse {
	b.describes++
	t := b.topics[m.Topic]
	resp := &protocol.DescribeTopicResponse{Topic: m.Topic, TopicID: t.id, PartitionCount: int32(len(t.partitions))}
	for n := m.First; n < min(m.First+m.Limit, resp.PartitionCount); n++ {
		p := t.partitions[n]
		resp.Partitions = append(resp.Partitions, protocol.DescribedPartition{
			Partition: n, Leader: 1, Ready: true, Term: p.term, LogStart: p.start, HighWatermark: p.next,
			Compaction: &p.compaction,
		})
	}
	return resp
}

// put appends a record. The value "" makes a tombstone.
func (b *fakeBroker) put(partition int32, at id.Timestamp, key, value string) {
	p := &b.topics["t"].partitions[partition]
	r := batch.Record{Offset: p.next, Timestamp: at, Key: []byte(key)}
	if value != "" {
		r.Value = []byte(value)
	}
	p.batches, p.next = append(p.batches, pack(p.next, r)), p.next+1
	close(b.changed)
	b.changed = make(chan struct{})
}

// pack returns a batch that starts at base, which can be below its first record.
func pack(base id.Offset, records ...batch.Record) []byte {
	var packer batch.Packer
	packer.Begin(base, &batch.Header{})
	for _, r := range records {
		size := int64(len(r.Value))
		if r.Value == nil {
			size = -1
		}
		fields := append(binary.AppendVarint(nil, int64(len(r.Key))), r.Key...)
		fields = append(append(binary.AppendVarint(fields, size), r.Value...), 0)
		packer.Add(&batch.RawRecord{Offset: r.Offset, Timestamp: r.Timestamp, Fields: fields})
	}
	packed, err := packer.Finish()
	if err != nil {
		panic(err)
	}
	return packed
}

// compact compacts a whole partition into batches of two records. With purge, tombstones go too.
func (b *fakeBroker) compact(partition int32, purge bool) {
	p := &b.topics["t"].partitions[partition]
	var records []batch.Record
	for _, stored := range p.batches {
		var err error
		if records, err = batch.Decode(records, stored, 1<<20); err != nil {
			panic(err)
		}
	}
	p.compaction.Point, p.compaction.Settled, p.compaction.End = p.next, p.next, p.next
	if purge {
		p.compaction.Purged = p.next
	}
	newest := map[string]id.Offset{}
	for _, r := range records {
		newest[string(r.Key)] = r.Offset
	}
	records = slices.DeleteFunc(records, func(r batch.Record) bool {
		expired := r.Value == nil && r.Offset < p.compaction.Purged
		return r.Offset < p.start || r.Offset != p.next-1 && (expired || newest[string(r.Key)] != r.Offset)
	})
	p.batches = nil
	base := p.start
	for pair := range slices.Chunk(records, 2) {
		p.batches, base = append(p.batches, pack(base, pair...)), pair[len(pair)-1].Offset+1
	}
}
