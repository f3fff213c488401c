package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/internal/launch"
	"troupe/gateway/tools/task"
)

// idleTopic has one partition, so that a response without records has nothing else in it.
const idleTopic = "idle"

// idleLog writes the topic of an idle scenario, which all clients then share.
type idleLog struct {
	*trial
	producer *kgo.Client // It is transactional.
	lines    []logLine   // These are the lines of the access log that have not been written yet.
	records  []entry     // A read_committed consumer must receive exactly these.
}

func (t *trial) newIdleLog() (*idleLog, error) {
	lines, err := readAccessLog(t.dirs)
	if err != nil {
		return nil, err
	}
	producer, err := t.cluster.newClient(append(sourceOptions, kgo.TransactionalID("runner"))...)
	if err != nil {
		return nil, err
	}
	t.stops = append(t.stops, producer.Close)
	return &idleLog{trial: t, producer: producer, lines: lines}, nil
}

// write is one step in the preparation of the idle topic.
type write func(context.Context) error

// create creates the topic and applies the writes in order.
func (l *idleLog) create(ctx context.Context, configs map[string]string, writes ...write) error {
	if err := l.cluster.createTopics(ctx, []string{idleTopic}, 1, configs); err != nil {
		return err
	}
	for _, w := range writes {
		if err := w(ctx); err != nil {
			return fmt.Errorf("writing to topic %s: %w", idleTopic, err)
		}
	}
	return nil
}

// commitLines commits the next n lines of the access log. A key is the prefix and the address.
func (l *idleLog) commitLines(n int, prefix string) write {
	return func(ctx context.Context) error {
		var records []*kgo.Record
		for _, line := range l.lines[:n] {
			key := []byte(prefix + line.address)
			records = append(records, &kgo.Record{Topic: idleTopic, Key: key, Value: []byte(line.text)})
		}
		l.lines = l.lines[n:]
		err := transact(ctx, l.producer, records, kgo.TryCommit)
		for _, r := range records {
			l.records = append(l.records, entryOf(r))
		}
		return err
	}
}

// abort writes n records of the given size, and aborts them.
func (l *idleLog) abort(n, size int) write {
	return func(ctx context.Context) error {
		value, records := bytes.Repeat([]byte{'x'}, size), make([]*kgo.Record, n)
		for i := range records {
			records[i] = &kgo.Record{Topic: idleTopic, Key: []byte(abortedKey), Value: value}
		}
		return transact(ctx, l.producer, records, kgo.TryAbort)
	}
}

// end waits for the last transaction's marker, and returns the topic's end offset.
func (l *idleLog) end(ctx context.Context) (int64, error) {
	err := retry(ctx, attemptTimeout, func(ctx context.Context) error { return l.cluster.checkStable(ctx, idleTopic) })
	if err != nil {
		return 0, err
	}
	ends, err := l.cluster.endOffsets(ctx, idleTopic)
	return sum(ends), err
}

// prepareIdleCompacted writes a compacted topic that ends with a commit marker.
func prepareIdleCompacted(ctx context.Context, l *idleLog) error {
	// After a pause of more than segment.ms, the last transaction starts a new segment on Kafka, which
	// does not compact that segment. The transaction therefore has a key of its own.
	pause := func(ctx context.Context) error { return task.Sleep(ctx, 300*time.Millisecond) }
	err := l.create(ctx, quickCompaction, l.commitLines(500, ""), l.abort(5, steadyBytes), l.commitLines(500, ""),
		pause, l.commitLines(1, "last-"))
	if err != nil {
		return err
	}
	if _, err := l.end(ctx); err != nil {
		return err
	}
	written := keyedLog{l.records}
	l.records = written.latest()[0]
	return l.compact(ctx, idleTopic, written)
}

// prepareIdleAborted writes an aborted transaction of 45 MB between two committed ones. That is more
// than 40 fetches of the default size.
func prepareIdleAborted(ctx context.Context, l *idleLog) error {
	return l.create(ctx, nil, l.commitLines(100, ""), l.abort(450, 100_000), l.commitLines(100, ""),
		l.abort(5, steadyBytes))
}

// prepareIdleRestored backs up a topic that ends with an aborted transaction, deletes it and restores it.
func prepareIdleRestored(ctx context.Context, l *idleLog) error {
	err := l.create(ctx, nil, l.commitLines(100, ""), l.abort(5, steadyBytes), l.commitLines(100, ""),
		l.abort(5, steadyBytes))
	if err != nil {
		return err
	}
	before, err := l.end(ctx)
	if err != nil {
		return err
	}
	if err := l.troupe(ctx, "backup", l.file("backup"), "--topic", idleTopic, "--no-credentials"); err != nil {
		return err
	}
	if err := l.cluster.deleteTopics(ctx, []string{idleTopic}); err != nil {
		return err
	}
	if err := l.troupe(ctx, "restore", l.file("backup"), "--topic", idleTopic); err != nil {
		return err
	}
	after, err := l.end(ctx)
	if err == nil && after < before {
		err = fmt.Errorf("the topic ended at offset %d, but the restored topic ends at %d", before, after)
	}
	return err
}

// prepareIdleRepaired kills the broker, deletes a file of its commit journal and accepts the loss.
// The topic keeps its records, and ends with a gap of about 9e15 offsets.
func prepareIdleRepaired(ctx context.Context, l *idleLog) error {
	dir := l.cluster.layout.dataDir(0)
	journal := filepath.Join(dir, "journal-1")
	if err := l.create(ctx, nil, l.commitLines(100, ""), l.abort(5, steadyBytes)); err != nil {
		return err
	}
	// The broker starts its journal under load. The last transaction is written after that.
	err := retry(ctx, attemptTimeout, func(ctx context.Context) error {
		_, err := os.Stat(journal)
		return errors.Join(err, task.Sleep(ctx, retryInterval), l.commitLines(10, "")(ctx))
	})
	if err != nil {
		return err
	}
	before, err := l.end(ctx)
	if err != nil {
		return err
	}
	// The broker promises that a write reaches its log within a second. Until then only the journal has it.
	const deferredWriteTime = 3 * time.Second
	if err := task.Sleep(ctx, deferredWriteTime); err != nil {
		return err
	}
	if err := errors.Join(l.cluster.stop(ctx, 0, syscall.SIGKILL), os.Remove(journal)); err != nil {
		return err
	}
	if err := l.troupe(ctx, "log", "repair", dir, "--accept-journal-loss"); err != nil {
		return err
	}
	if err := l.cluster.start(0); err != nil {
		return err
	}
	if err := l.cluster.awaitHealthy(ctx); err != nil {
		return err
	}
	after, err := l.end(ctx)
	if err == nil && after-before <= math.MaxInt32 {
		err = fmt.Errorf("the repair moved the end from offset %d to %d; a single batch could span that gap", before, after)
	}
	return err
}

// troupe runs a command of Troupe's command-line tool against the cluster.
func (t *trial) troupe(ctx context.Context, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	args = append(args, "--broker", t.cluster.layout.addresses[0][nativePort])
	return launch.Run(exec.CommandContext(ctx, t.binary, args...))
}

// compact waits until a topic with the configs of quickCompaction holds only the latest record of
// each key, out of the committed records in written. Unlike awaitCompacted, it appends nothing, and
// the topic may end with a marker. On Troupe, compaction has covered that marker when it returns.
func (t *trial) compact(ctx context.Context, topic string, written keyedLog) error {
	want := written.latest()
	if want.len() == written.len() {
		return fmt.Errorf("compaction can remove none of the %d records of topic %s", written.len(), topic)
	}
	if t.system == "troupe" {
		if err := t.troupe(ctx, "topic", "compact", topic); err != nil {
			return err
		}
	}
	ends := make([]int64, len(want))
	for p, entries := range want {
		if len(entries) > 0 {
			ends[p] = entries[len(entries)-1].offset + 1
		}
	}
	return retry(ctx, t.timeout, func(ctx context.Context) error {
		records, err := t.cluster.readRecordsTo(ctx, topic, ends, kgo.ReadCommitted())
		if got := keyedLogOf(records, len(want)); err == nil && !slices.EqualFunc(got, want, slices.Equal) {
			err = fmt.Errorf("topic %s is not compacted: it has %d records, want the %d latest", topic, got.len(), want.len())
		}
		return err
	})
}
