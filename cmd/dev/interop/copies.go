package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	sourceTopic      = "access-log"
	sourcePartitions = 3
	// abortedKey is the key of the records that the runner writes to the source topic and aborts.
	abortedKey     = "aborted"
	abortedPerPart = 30
)

// source is the topic from which a scenario copies the access log. A record's key is its line
// number. The runner writes the lines in parts, so that the copy lasts as long as the scenario.
type source struct {
	cluster  *cluster
	lines    []logLine
	partSize int
	// producer is transactional, or nil if the lines are written without transactions.
	producer *kgo.Client
	written  int
	ends     []int64 // By partition: the offset after the last line that was written.
}

// newSource creates the source topic, which will be written in the given number of parts. If
// transactional is set, each part is a transaction, and an aborted transaction precedes it.
func (t *trial) newSource(ctx context.Context, parts int, transactional bool) (*source, error) {
	lines, err := readAccessLog(t.dirs)
	if err != nil {
		return nil, err
	}
	s := &source{
		cluster: t.cluster, lines: lines, partSize: (len(lines) + parts - 1) / parts, ends: make([]int64, sourcePartitions),
	}
	if transactional {
		if s.producer, err = t.cluster.newClient(append(sourceOptions, kgo.TransactionalID("runner"))...); err != nil {
			return nil, err
		}
		t.stops = append(t.stops, s.producer.Close)
	}
	return s, t.cluster.createTopics(ctx, []string{sourceTopic}, sourcePartitions, nil)
}

// The default compression is Snappy, which kafkajs cannot read.
var sourceOptions = []kgo.Opt{manualPartitions, kgo.ProducerBatchCompression(kgo.NoCompression())}

// writePart writes the next part of the access log.
func (s *source) writePart(ctx context.Context) (err error) {
	var records, aborted []*kgo.Record
	add := func(records []*kgo.Record, n int, key string) []*kgo.Record {
		return append(records, &kgo.Record{
			Topic: sourceTopic, Partition: int32(n % sourcePartitions), Key: []byte(key), Value: []byte(s.lines[n].text),
		})
	}
	for end := min(s.written+s.partSize, len(s.lines)); s.written < end; s.written++ {
		records = add(records, s.written, strconv.Itoa(s.written))
	}
	for n := range abortedPerPart {
		aborted = add(aborted, n, abortedKey)
	}
	if s.producer == nil {
		err = s.cluster.produce(ctx, records, sourceOptions...)
	} else if err = transact(ctx, s.producer, aborted, kgo.TryAbort); err == nil {
		err = transact(ctx, s.producer, records, kgo.TryCommit)
	}
	if err != nil {
		return fmt.Errorf("writing the access log: %w", err)
	}
	for _, r := range records {
		s.ends[r.Partition] = r.Offset + 1
	}
	return nil
}

// transact writes records in one transaction, and sets their offsets.
func transact(ctx context.Context, producer *kgo.Client, records []*kgo.Record, end kgo.TransactionEndTry) error {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, producer.Close)() // An idempotent send in flight ignores its context.
	if err := producer.BeginTransaction(); err != nil {
		return err
	}
	if err := producer.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	return producer.EndTransaction(ctx, end)
}

// checkConsumed returns an error unless a group's offsets cover all lines that were written.
func (s *source) checkConsumed(ctx context.Context, group string) error {
	committed, err := s.cluster.committedOffsets(ctx, group, sourceTopic)
	if err != nil {
		return err
	}
	for p, end := range s.ends {
		if committed[p] < end {
			return fmt.Errorf("group %s has committed offset %d of partition %d, not %d", group, committed[p], p, end)
		}
	}
	return nil
}

// errOpenTransaction means that a read_committed consumer cannot reach the end of a topic.
var errOpenTransaction = errors.New("a transaction is open")

// checkCopy judges a topic that must hold each written line once, and no open transaction. It also
// returns the number of aborted records in the topic.
func (s *source) checkCopy(ctx context.Context, topic string) (o outcome, aborted int, err error) {
	committed, err := s.cluster.readCommitted(ctx, topic)
	if errors.Is(err, errOpenTransaction) {
		return outcome{stalled, err.Error()}, 0, nil
	} else if err != nil {
		return o, 0, err
	}
	all, err := s.cluster.readRecords(ctx, topic, kgo.ReadUncommitted())
	return judgeCopy(committed, s.lines[:s.written]), len(all) - len(committed), err
}

// requireCopy is checkCopy for an application. Any verdict but a pass is an error.
func (s *source) requireCopy(ctx context.Context, topic string) (aborted int, err error) {
	o, aborted, err := s.checkCopy(ctx, topic)
	if err == nil && o.verdict != pass {
		err = fmt.Errorf("the copy in topic %s has the verdict %s: %s", topic, o.verdict, o.detail)
	}
	return aborted, err
}

// judgeCopy compares the committed records of a copy with the lines. Lines that share a partition
// in both topics must keep their order.
func judgeCopy(records []*kgo.Record, lines []logLine) outcome {
	type route struct{ from, to int }
	copied, last := make([]bool, len(lines)), map[route]int{}
	for _, r := range records {
		where := fmt.Sprintf("key %q at offset %d of partition %d", r.Key, r.Offset, r.Partition)
		n, err := strconv.Atoi(string(r.Key))
		via := route{n % sourcePartitions, int(r.Partition)}
		switch {
		case err != nil || n < 0 || n >= len(lines) || string(r.Value) != lines[n].text:
			return outcome{misread, where + " is not a committed record of the source"}
		case copied[n]:
			return outcome{duplicated, where + " is a duplicate"}
		case n < last[via]:
			return outcome{reordered, fmt.Sprintf("%s is out of order: it follows key %d", where, last[via])}
		}
		copied[n], last[via] = true, n
	}
	if n := slices.Index(copied, false); n >= 0 {
		return outcome{lost, fmt.Sprintf("%d lines are missing; the first is line %d", len(lines)-len(records), n)}
	}
	return outcome{pass, fmt.Sprintf("%d lines", len(lines))}
}

// checkStable returns errOpenTransaction if a partition's last stable offset is below its end.
func (c *cluster) checkStable(ctx context.Context, topic string) error {
	ends, err := c.endOffsets(ctx, topic)
	if err != nil {
		return err
	}
	stable, err := c.stableOffsets(ctx, topic)
	if err == nil && !slices.Equal(stable, ends) {
		err = fmt.Errorf("%w: topic %s has last stable offsets %v and end offsets %v", errOpenTransaction, topic, stable, ends)
	}
	return err
}

// readCommitted waits for the markers of a topic's transactions, and returns its committed records.
func (c *cluster) readCommitted(ctx context.Context, topic string) ([]*kgo.Record, error) {
	if err := retry(ctx, attemptTimeout, func(ctx context.Context) error { return c.checkStable(ctx, topic) }); err != nil {
		return nil, err
	}
	return c.readRecords(ctx, topic, kgo.ReadCommitted())
}

// readRecords reads each partition to its current end, and returns the records without the markers.
func (c *cluster) readRecords(ctx context.Context, topic string, level kgo.IsolationLevel) ([]*kgo.Record, error) {
	ends, err := c.endOffsets(ctx, topic)
	if err != nil {
		return nil, err
	}
	return c.readRecordsTo(ctx, topic, ends, level)
}

// readRecordsTo is readRecords for partitions that have a record or a marker just below ends.
func (c *cluster) readRecordsTo(ctx context.Context, topic string, ends []int64,
	level kgo.IsolationLevel) ([]*kgo.Record, error) {
	consumer, err := c.newClient(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(level), kgo.KeepControlRecords())
	if err != nil {
		return nil, err
	}
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	var records []*kgo.Record
	for reached := make([]int64, len(ends)); !slices.Equal(reached, ends); {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("reading topic %s, at offsets %v of %v: %w", topic, reached, ends, err)
		}
		for r := range fetches.RecordsAll() {
			reached[r.Partition] = min(r.Offset+1, ends[r.Partition])
			if !r.Attrs.IsControl() {
				records = append(records, r)
			}
		}
	}
	return records, nil
}
