package console

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Limits on measuring time lag, which reads one batch of each lagging partition.
const (
	maxTimeLagRows = 100 // per page; those with the highest lag
	// timeLagTime is how long a page starts new reads, and how long it then waits for the last one.
	timeLagTime = 500 * time.Millisecond
	// nextRecordLifetime is how long results are reused, so that a live page does not read the same
	// batches every second.
	nextRecordLifetime = 10 * time.Second
	maxNextRecords     = maxStreams * maxTimeLagRows
)

// nextRecord is the oldest record of a partition that a group has not consumed.
type nextRecord struct {
	Offset id.Offset
	Time   id.Timestamp
}

// Age returns the time lag.
func (r *nextRecord) Age() string {
	if r.Time < 0 {
		return "no timestamp"
	}
	return spanMillis(max(0, time.Now().UnixMilli()-int64(r.Time)))
}

type logPosition struct {
	partition id.Partition
	offset    id.Offset
}

// nextRecordCache holds the first record at or after each position, or nil if none could be read.
// All users share it, so callers check the read permission.
type nextRecordCache struct {
	mu      sync.Mutex
	expires time.Time
	records map[logPosition]*nextRecord
}

func (c *nextRecordCache) get(at logPosition) (r *nextRecord, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Now().After(c.expires) {
		return nil, false
	}
	r, ok = c.records[at]
	return r, ok
}

func (c *nextRecordCache) put(at logPosition, r *nextRecord) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := time.Now(); now.After(c.expires) || len(c.records) == maxNextRecords {
		c.records, c.expires = map[logPosition]*nextRecord{}, now.Add(nextRecordLifetime)
	}
	c.records[at] = r
}

// addTimeLag finds the next record of the lagging partitions that the user may read.
func (v *visit) addTimeLag(rows []*lagRow) error {
	var lagging []*lagRow
	security := v.broker.Catalog().Security
	for _, r := range rows {
		if r.Lag() > 0 && v.identity.May(security, catalog.OperationRead, catalog.ResourceTopic, r.Topic) {
			r.Linked, lagging = true, append(lagging, r)
		}
	}
	if len(lagging) == 0 {
		return nil
	}
	slices.SortStableFunc(lagging, func(a, b *lagRow) int { return cmp.Compare(b.Lag(), a.Lag()) })
	reader, err := openConversation(v.r.Context(), v.registry.config) // a timeout would end the page's own
	if err != nil {
		return err
	}
	defer reader.close()
	began := time.Now()
	ctx, cancel := context.WithTimeout(v.r.Context(), 2*timeLagTime)
	defer cancel()
	for _, r := range lagging[:min(len(lagging), maxTimeLagRows)] {
		at := logPosition{id.Partition{Topic: v.topicID(r.Topic), Number: r.Partition}, r.Position()}
		var cached bool
		if r.Next, cached = v.nextRecords.get(at); cached || time.Since(began) > timeLagTime {
			continue
		}
		r.Next = reader.firstRecord(ctx, protocol.FetchPartition{
			Topic: r.Topic, TopicID: at.partition.Topic, Partition: r.Partition, Offset: at.offset,
		})
		if err := v.r.Context().Err(); err != nil {
			return err
		}
		v.nextRecords.put(at, r.Next)
	}
	return nil
}

// firstRecord returns the first committed record from an offset on, or nil if it cannot read one.
// It passes transaction markers, and offsets that compaction has removed.
func (c *conversation) firstRecord(ctx context.Context, from protocol.FetchPartition) *nextRecord {
	for ctx.Err() == nil {
		p, err := c.fetch(ctx, from, 1, protocol.FormRecords)
		if err != nil {
			return nil
		}
		for r := range p.Records.All() {
			return &nextRecord{Offset: r.Offset, Time: r.Timestamp}
		}
		if p.Err != nil || p.NextOffset <= from.Offset {
			return nil
		}
		from.Offset = p.NextOffset
	}
	return nil
}
