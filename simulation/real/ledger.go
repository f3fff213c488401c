package real

import (
	"context"
	"encoding/json"
	"os"
	"sync"
	"time"

	"troupe/gateway/client"
	"troupe/simulation/oracle"
)

// ledger is the history of a topic that has one producer and keeps all its records.
type ledger struct {
	topic string

	mu      sync.Mutex
	entries []ledgerEntry // by value, which starts at 0
}

// ledgerEntry is a record that was sent.
type ledgerEntry struct {
	Partition    int32
	Offset       client.Offset // as acknowledged or first read; NoOffset until then
	Due          time.Time     `json:",omitzero"` // its timestamp, if it is scheduled
	Acknowledged time.Time     `json:",omitzero"`
	Delivered    time.Time     `json:",omitzero"` // first, by a queue
}

// add returns a new record. due may be zero.
func (l *ledger) add(partition int32, due time.Time) *client.Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := &client.Record{Topic: l.topic, Value: oracle.Value(len(l.entries)).Encode(0), Timestamp: due}
	l.entries = append(l.entries, ledgerEntry{Partition: partition, Offset: client.NoOffset, Due: due})
	return r.ToPartition(partition)
}

// write sends records from add. Those that are not acknowledged may or may not be stored.
func (l *ledger) write(ctx context.Context, c *client.Client, records []*client.Record) error {
	err := c.ProduceSync(ctx, records...)
	if err != nil && ctx.Err() != nil {
		return err // the records may still be in flight
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range records {
		if err == nil || r.Offset != client.NoOffset {
			e := l.entryOf(r)
			e.Offset, e.Acknowledged = r.Offset, time.Now()
		}
	}
	return err
}

// entryOf returns a record's entry, or nil if it was not sent to its partition. l.mu must be held.
func (l *ledger) entryOf(r *client.Record) *ledgerEntry {
	value, ok := oracle.DecodeValue(r.Value)
	if !ok || uint64(value) >= uint64(len(l.entries)) || l.entries[value].Partition != r.Partition {
		return nil
	}
	return &l.entries[value]
}

// check compares all records of the topic with the history. Each one that was acknowledged, or read
// by an earlier check, must be at its offset.
func (l *ledger) check(stored []client.Record) *oracle.Violation {
	l.mu.Lock()
	defer l.mu.Unlock()
	found := map[*ledgerEntry]bool{}
	for i := range stored {
		r := &stored[i]
		e := l.entryOf(r)
		switch {
		case e == nil:
			return oracle.NewViolation("damage-served", "offset %d of %s/%d holds a record that was never produced",
				r.Offset, l.topic, r.Partition)
		case found[e]:
			return oracle.NewViolation("duplicate", "offsets %d and %d of %s/%d hold the same record",
				e.Offset, r.Offset, l.topic, r.Partition)
		case e.Offset != client.NoOffset && e.Offset != r.Offset:
			return oracle.NewViolation("lost-write", "the record at offset %d of %s/%d is now at offset %d",
				e.Offset, l.topic, r.Partition, r.Offset)
		}
		found[e], e.Offset = true, r.Offset
	}
	for value := range l.entries {
		if e := &l.entries[value]; !found[e] && (e.Offset != client.NoOffset || !e.Acknowledged.IsZero()) {
			return oracle.NewViolation("lost-write", "record %d is missing from offset %d of %s/%d",
				value, e.Offset, l.topic, e.Partition)
		}
	}
	return nil
}

// count returns the number of entries that match.
func (l *ledger) count(matches func(*ledgerEntry) bool) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.entries {
		if matches(&l.entries[i]) {
			n++
		}
	}
	return n
}

func (e *ledgerEntry) acknowledged() bool { return !e.Acknowledged.IsZero() }

func (l *ledger) save(path string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	text, err := json.Marshal(l.entries)
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o644)
}
