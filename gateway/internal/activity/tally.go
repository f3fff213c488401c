package activity

import (
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Tally sums the traffic of one request. Consecutive partitions of a topic cost only additions.
// Flush must be called after the last one.
type Tally struct {
	conn *Conn
	now  time.Duration
	key  meterKey // of sum; topic 0 stands for an unknown topic, and is not recorded
	sum  amount
}

// Writes returns a Tally for the batches that a request has appended. now is on the tracker's clock.
func (c *Conn) Writes(now time.Duration) Tally {
	return Tally{conn: c, now: now, key: meterKey{direction: writing}}
}

// Reads returns a Tally for the partitions that a request has read, with or without a result.
func (c *Conn) Reads(now time.Duration) Tally {
	return Tally{conn: c, now: now, key: meterKey{direction: reading}}
}

// Add counts the use of a topic.
func (t *Tally) Add(topic id.TopicID, records, bytes int) {
	if topic != t.key.topic {
		t.Flush()
		t.key.topic = topic
	}
	t.sum.records += int64(records)
	t.sum.bytes += int64(bytes)
}

// AddBatches is Add for whole batches, which have been validated.
func (t *Tally) AddBatches(topic id.TopicID, batches ...[]byte) {
	records, bytes := 0, 0
	for _, b := range batches {
		records += batch.RecordCount(b)
		bytes += len(b)
	}
	t.Add(topic, records, bytes)
}

// Flush records what was added.
func (t *Tally) Flush() {
	if t.key.topic != 0 {
		if c := t.conn.listed(); c != nil && !t.record(c) {
			t.conn.tracker.makeRoom()
			if !t.record(c) {
				t.conn.tracker.truncate(t.now)
			}
		}
	}
	t.sum = amount{}
}

// record adds the sum to its meter. It returns false if a limit allows no new one.
func (t *Tally) record(c *client) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.recent[t.key.direction]
	if m == nil || m.topic != t.key.topic {
		m = c.meters[t.key]
		c.recent[t.key.direction] = m
	}
	if m == nil {
		total := &t.conn.tracker.meters
		if c.forgotten || len(c.meters) >= maxClientMeters || total.Load() >= maxMeters {
			return false
		}
		if c.meters == nil {
			c.meters = map[meterKey]*meter{}
		}
		m = &meter{topic: t.key.topic, start: t.now}
		c.meters[t.key] = m
		total.Add(1)
	}
	m.add(t.now, t.sum)
	return true
}
