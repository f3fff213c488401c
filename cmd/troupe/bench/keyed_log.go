package bench

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// KeyedLog is the workload of the compaction benchmarks: one partition whose keys are a function of
// the offset, so that a reader can check which records must survive. It uses only Kafka's protocol,
// so the same code loads, times and checks Troupe and Kafka.
//
// The first Keys records write each key once, and the rest overwrite keys at random. Three marker
// records follow. The second marker replaces the first, and the third ends Kafka's active segment.
type KeyedLog struct {
	Records      int64 `json:"records"` // without the markers
	Keys         int64 `json:"keys"`
	RecordBytes  int   `json:"record_bytes"` // key and value together
	BatchRecords int   `json:"batch_records"`
}

// KeyedTopic is the topic that holds a KeyedLog.
const KeyedTopic = "bench"

const (
	keyBytes    = 12
	keyBase     = 100_000_000_000 // added to a key's number, so that all keys have keyBytes digits
	maxKeyedLog = 1 << 32         // records; the check needs one bit for each
)

// LargeKeyedLog returns a log of the given size in records of 100 bytes and batches of 200 kB.
func LargeKeyedLog(bytes, keys int64) KeyedLog {
	return KeyedLog{Records: bytes / 100, Keys: keys, RecordBytes: 100, BatchRecords: 2000}
}

// Check returns an error that wraps ErrLoad if the log cannot be generated.
func (l KeyedLog) Check() error {
	if l.Keys < 1 || l.Keys > l.Records || l.Records > maxKeyedLog {
		return fmt.Errorf("cannot generate %d records with %d keys: there must be at least 1 key, at least 1 record "+
			"per key, and at most %d records: %w",
			l.Records, l.Keys, int64(maxKeyedLog), ErrLoad)
	}
	return nil
}

// keyAt returns the number of the key at an offset.
func (l KeyedLog) keyAt(offset int64) int64 {
	if offset < l.Keys {
		return offset
	}
	x := uint64(offset) * 0x9e3779b97f4a7c15 // SplitMix64
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return int64((x ^ x>>31) % uint64(l.Keys))
}

func (l KeyedLog) appendKey(to []byte, offset int64) []byte {
	return strconv.AppendInt(to, keyBase+l.keyAt(offset), 10)
}

type bitset []uint64

func (b bitset) has(i int64) bool { return b[i/64]&(1<<(i%64)) != 0 }
func (b bitset) add(i int64)      { b[i/64] |= 1 << (i % 64) }

// latest returns the offset of each key's latest record.
func (l KeyedLog) latest() bitset {
	offsets, seen := make(bitset, l.Records/64+1), make(bitset, l.Keys/64+1)
	for offset := l.Records - 1; offset >= 0; offset-- {
		if key := l.keyAt(offset); !seen.has(key) {
			seen.add(key)
			offsets.add(offset)
		}
	}
	return offsets
}

// Write produces the records to the empty partition 0 of KeyedTopic. address is its leader's Kafka
// listener.
func (l KeyedLog) Write(ctx context.Context, address string) error {
	c, err := dialKeyed(ctx, address)
	if err != nil {
		return err
	}
	defer c.Close()
	payload, builder := NewPayload(l.RecordBytes-keyBytes, true, 0), batch.NewBuilder(batch.None)
	var key []byte
	per := int64(l.BatchRecords)
	return c.produceAll((l.Records+per-1)/per, func(n int64) ([]byte, error) {
		builder.Reset()
		now := id.Timestamp(time.Now().UnixMilli())
		for offset := n * per; offset < min((n+1)*per, l.Records); offset++ {
			_, value := payload.Next()
			key = l.appendKey(key[:0], offset)
			builder.Append(now, key, value, nil)
		}
		return builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	})
}

// WriteMarkers appends the markers and makes every record before the last one eligible for
// compaction. Call it once, after Write.
func (l KeyedLog) WriteMarkers(ctx context.Context, address string) error {
	c, err := dialKeyed(ctx, address)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.alter("segment.ms", "100"); err != nil {
		return err
	}
	for _, keys := range [][]string{{"marker", "marker"}, {"last"}} {
		builder := batch.NewBuilder(batch.None)
		for _, key := range keys {
			builder.Append(id.Timestamp(time.Now().UnixMilli()), []byte(key), []byte{0}, nil)
		}
		err := c.produceAll(1, func(int64) ([]byte, error) {
			return builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
		})
		if err != nil {
			return err
		}
		if err := wait(ctx, 500*time.Millisecond); err != nil { // for the new segment.ms to apply and pass
			return err
		}
	}
	return nil
}

// Compact enables compaction and returns when the first marker is gone. Troupe and Kafka both
// remove it last, so the whole log is compacted by then.
func (l KeyedLog) Compact(ctx context.Context, address string) error {
	c, err := dialKeyed(ctx, address)
	if err != nil {
		return err
	}
	defer c.Close()
	// With the default ratio, Kafka stops as soon as half of the log is clean.
	if err := c.alter("cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0"); err != nil {
		return err
	}
	for {
		first := id.Offset(l.Records)
		present := false
		_, err := c.fetch(l.Records, 1, func(r *batch.Record) { present = present || r.Offset == first })
		if err != nil || !present {
			return err
		}
		if err := wait(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
}

// Restored is the result of reading a KeyedLog from start to end.
type Restored struct {
	Records int64   `json:"records"` // without the markers; equal to Keys if fully compacted
	Seconds float64 `json:"seconds"`
}

// Restore reads the log up to the markers. It returns an error if a record has the wrong key or the
// latest record of a key is missing.
func (l KeyedLog) Restore(ctx context.Context, address string) (r Restored, err error) {
	c, err := dialKeyed(ctx, address)
	if err != nil {
		return r, err
	}
	defer c.Close()
	latest, began := l.latest(), time.Now()
	var key []byte
	var next, found, wrong int64
	for next < l.Records {
		from := next
		next, err = c.fetch(from, 4<<20, func(record *batch.Record) {
			offset := int64(record.Offset)
			if offset < from || offset >= l.Records {
				return
			}
			r.Records++
			key = l.appendKey(key[:0], offset)
			if string(key) != string(record.Key) {
				wrong++
			} else if latest.has(offset) {
				found++
			}
		})
		if err != nil {
			return r, err
		}
		if next <= from {
			return r, fmt.Errorf("the log ends at offset %d, expected %d", from, l.Records)
		}
	}
	r.Seconds = time.Since(began).Seconds()
	if wrong > 0 || found != l.Keys {
		return r, fmt.Errorf("data loss: the latest record was found for %d of %d keys; also found %s with a wrong key",
			found, l.Keys, count(wrong, "record"))
	}
	return r, nil
}

// Compaction is the cost of compacting a KeyedLog.
type Compaction struct {
	Seconds    float64 `json:"seconds"`
	CPUSeconds float64 `json:"server_cpu_seconds"`
	// The server's resident memory before compaction, and its sampled peak during it.
	ResidentBytes     int64 `json:"resident_bytes_before"`
	PeakResidentBytes int64 `json:"peak_resident_bytes"`
}

// TimeCompaction calls Compact and samples the server's process meanwhile. With an error, it
// returns the cost up to that point.
func (l KeyedLog) TimeCompaction(ctx context.Context, address string, process int) (Compaction, error) {
	before, _ := LookAt(process)
	c := Compaction{ResidentBytes: before.Bytes, PeakResidentBytes: before.Bytes}
	began, done := time.Now(), make(chan error, 1)
	go func() { done <- l.Compact(ctx, address) }()
	samples := time.NewTicker(50 * time.Millisecond)
	defer samples.Stop()
	for finished := false; ; {
		var err error
		select {
		case err = <-done:
			finished = true
		case <-samples.C:
		}
		now, _ := LookAt(process)
		c.PeakResidentBytes = max(c.PeakResidentBytes, now.Bytes)
		if finished {
			c.Seconds, c.CPUSeconds = time.Since(began).Seconds(), now.Seconds-before.Seconds
			return c, err
		}
	}
}

func wait(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
