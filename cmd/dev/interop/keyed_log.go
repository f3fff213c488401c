package main

import (
	"bufio"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// quickCompaction holds the topic configs that make both systems compact within seconds.
var quickCompaction = map[string]string{
	"cleanup.policy":            "compact",
	"segment.ms":                "100",
	"max.compaction.lag.ms":     "1000",
	"min.cleanable.dirty.ratio": "0.01",
}

// null stands for a missing key or value in the protocol of the client programs.
const null = "-"

// rollKey is the key of the tombstones that make Kafka roll a segment. The checks ignore them.
const rollKey = "roll"

// entry is a record as a client program reports it.
type entry struct {
	offset      int64
	key, digest string
}

func entryOf(r *kgo.Record) entry {
	e := entry{r.Offset, string(r.Key), null}
	if r.Value != nil {
		e.digest = fmt.Sprintf("%x", sha256.Sum256(r.Value))
	}
	return e
}

// keyedLog holds each partition's entries in offset order.
type keyedLog [][]entry

// keyedLogOf sorts records, which are in offset order, into their partitions.
func keyedLogOf(records []*kgo.Record, partitions int) keyedLog {
	log := make(keyedLog, partitions)
	for _, r := range records {
		log[r.Partition] = append(log[r.Partition], entryOf(r))
	}
	return log
}

// latest returns what compaction must keep of the log: the last entry of each key.
func (l keyedLog) latest() keyedLog {
	kept := make(keyedLog, len(l))
	for p, entries := range l {
		last := map[string]int64{}
		for _, e := range entries {
			last[e.key] = e.offset
		}
		kept[p] = slices.DeleteFunc(slices.Clone(entries), func(e entry) bool { return e.offset != last[e.key] })
	}
	return kept
}

// len returns the number of entries in all partitions.
func (l keyedLog) len() (n int) {
	for _, entries := range l {
		n += len(entries)
	}
	return n
}

// logLine is a line of the access log.
type logLine struct{ address, text string }

// notFound reports whether the response had status 404. The scenarios then delete the address.
func (l logLine) notFound() bool { return strings.Contains(l.text, `" 404 `) }

// readAccessLog returns the 10,000 lines of the web server log that Troupe's demo uses.
func readAccessLog(dirs directories) ([]logLine, error) {
	file, err := os.Open(filepath.Join(dirs.root, "cmd/troupe/accesslog/access.log.gz"))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := gzip.NewReader(file)
	if err != nil {
		return nil, err
	}
	var lines []logLine
	scanner := bufio.NewScanner(text)
	for scanner.Scan() {
		address, _, _ := strings.Cut(scanner.Text(), " ")
		lines = append(lines, logLine{address, scanner.Text()})
	}
	return lines, scanner.Err()
}

// produce writes records with acks=all and sets their offsets.
func (c *cluster) produce(ctx context.Context, records []*kgo.Record, opts ...kgo.Opt) error {
	producer, err := c.newClient(opts...)
	if err != nil {
		return err
	}
	defer producer.Close()
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, producer.Close)() // An idempotent send in flight ignores its context.
	if err := producer.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return fmt.Errorf("writing to topic %s: %w", records[0].Topic, err)
	}
	return nil
}

// manualPartitions makes a producer use each record's Partition field.
var manualPartitions = kgo.RecordPartitioner(kgo.ManualPartitioner())

// endOffsets returns the high watermark of each partition.
func (c *cluster) endOffsets(ctx context.Context, topic string) ([]int64, error) {
	return c.listOffsets(ctx, topic, (*kadm.Client).ListEndOffsets)
}

// stableOffsets returns the last stable offset of each partition.
func (c *cluster) stableOffsets(ctx context.Context, topic string) ([]int64, error) {
	return c.listOffsets(ctx, topic, (*kadm.Client).ListCommittedOffsets)
}

func (c *cluster) listOffsets(ctx context.Context, topic string,
	list func(*kadm.Client, context.Context, ...string) (kadm.ListedOffsets, error)) (ends []int64, err error) {
	err = c.administer(ctx, []string{topic}, nil, func(ctx context.Context, a *kadm.Client, topic string) error {
		listed, err := list(a, ctx, topic)
		if err := errors.Join(err, listed.Error()); err != nil {
			return err
		}
		ends = make([]int64, len(listed[topic]))
		listed.Each(func(o kadm.ListedOffset) { ends[o.Partition] = o.Offset })
		return nil
	})
	return ends, err
}

// readKeyedLog reads each partition from its start to its current end. It leaves out rollKey,
// aborted records and markers.
func (c *cluster) readKeyedLog(ctx context.Context, topic string) (log keyedLog, ends []int64, err error) {
	if ends, err = c.endOffsets(ctx, topic); err != nil {
		return nil, nil, err
	}
	consumer, err := c.newClient(kgo.ConsumeTopics(topic), kgo.KeepControlRecords(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return nil, nil, err
	}
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	log = make(keyedLog, len(ends))
	for reached := make([]int64, len(ends)); !slices.Equal(reached, ends); {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, nil, fmt.Errorf("reading topic %s, at offsets %v of %v: %w", topic, reached, ends, err)
		}
		for r := range fetches.RecordsAll() {
			reached[r.Partition] = min(r.Offset+1, ends[r.Partition])
			if string(r.Key) != rollKey && !r.Attrs.IsControl() {
				log[r.Partition] = append(log[r.Partition], entryOf(r))
			}
		}
	}
	return log, ends, nil
}

// awaitCompacted waits until a topic holds each key only once, and returns its log and its end
// offsets. It fails if compaction had nothing to remove.
func (c *cluster) awaitCompacted(ctx context.Context, topic string) (log keyedLog, ends []int64, err error) {
	written, err := c.endOffsets(ctx, topic)
	if err != nil {
		return nil, nil, err
	}
	err = retry(ctx, clusterTimeout, func(ctx context.Context) (err error) {
		if c.system.rollsOnAppend() {
			var records []*kgo.Record
			for p := range written {
				records = append(records, &kgo.Record{Topic: topic, Partition: int32(p), Key: []byte(rollKey)})
			}
			if err := c.produce(ctx, records, manualPartitions, kgo.ProducerBatchCompression(kgo.NoCompression())); err != nil {
				return err
			}
		}
		if log, ends, err = c.readKeyedLog(ctx, topic); err != nil {
			return err
		}
		if records, keys := log.len(), log.latest().len(); records > keys {
			return fmt.Errorf("topic %s is not compacted: it has %d records for %d keys", topic, records, keys)
		}
		return nil
	})
	if err == nil && int64(log.len()) >= sum(written) {
		err = fmt.Errorf("compaction removed none of the %d records of topic %s", sum(written), topic)
	}
	return log, ends, err
}

func sum(offsets []int64) (n int64) {
	for _, offset := range offsets {
		n += offset
	}
	return n
}

// commit sets a group's offset in each partition of a topic. epoch is the leader epoch, or -1.
func (c *cluster) commit(ctx context.Context, group, topic string, offsets []int64, epoch int32) error {
	var request kadm.Offsets
	for p, offset := range offsets {
		request.AddOffset(topic, int32(p), offset, epoch)
	}
	return retry(ctx, clusterTimeout, func(ctx context.Context) error {
		return kadm.NewClient(c.admin).CommitAllOffsets(ctx, group, request)
	})
}

// checkCommitted returns an error unless a group has committed the given end offsets.
func (c *cluster) checkCommitted(ctx context.Context, group, topic string, ends []int64) error {
	committed, err := c.committedOffsets(ctx, group, topic)
	if err != nil {
		return err
	}
	for p, end := range ends {
		if committed[p] != end {
			return fmt.Errorf("group %s has committed offset %d of partition %d, not %d", group, committed[p], p, end)
		}
	}
	return nil
}
