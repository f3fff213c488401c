package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"

	"troupe/gateway/tools/task"

	"github.com/twmb/franz-go/pkg/kgo"
)

const quixVersion = "3.28.2"

// The output and changelog topics are named by clients/quix/visits.py and by Quix Streams.
const (
	quixInput      = "access-log"
	quixGroup      = "visits"
	quixOutput     = quixGroup + "-counts"
	quixChangelog  = "changelog__" + quixGroup + "--" + quixInput + "--default"
	quixPartitions = 3
)

// restoreQuix has an exactly-once Quix Streams program count the access log by address. After the
// changelog has been compacted and the state directory deleted, the program counts the log again, so
// every address must end with twice its count.
func restoreQuix(ctx context.Context, t *trial) (string, error) {
	lines, err := readAccessLog(t.dirs)
	if err != nil {
		return "", err
	}
	if err := t.cluster.createTopics(ctx, []string{quixInput, quixOutput}, quixPartitions, nil); err != nil {
		return "", err
	}
	want := map[string]int{}
	if err := t.countWithQuix(ctx, "first", lines, want); err != nil {
		return "", fmt.Errorf("first run: %w", err)
	}
	changes, err := t.cluster.readCommitted(ctx, quixChangelog)
	if err != nil {
		return "", err
	}
	written := keyedLogOf(changes, quixPartitions)
	if err := t.cluster.setConfigs(ctx, []string{quixChangelog}, quickCompaction); err != nil {
		return "", err
	}
	if t.cluster.system.rollsOnAppend() {
		if err := t.cluster.rollWithAbort(ctx, quixChangelog, quixPartitions); err != nil {
			return "", err
		}
	}
	if err := t.compact(ctx, quixChangelog, written); err != nil {
		return "", err
	}
	t.logf("the changelog was compacted from %d to %d records", written.len(), written.latest().len())
	if err := os.RemoveAll(t.file("state")); err != nil {
		return "", err
	}
	if err := t.countWithQuix(ctx, "second", lines, want); err != nil {
		return "", fmt.Errorf("second run: %w", err)
	}
	return fmt.Sprintf("Quix Streams %s restored %d records (compacted from %d); all %d counts are correct",
		quixVersion, written.latest().len(), written.len(), len(want)), nil
}

// countWithQuix writes lines to the input, runs the program until it has processed them, and stops
// it. It adds the lines to want, and compares that with the program's committed output.
func (t *trial) countWithQuix(ctx context.Context, run string, lines []logLine, want map[string]int) error {
	var records []*kgo.Record
	for _, line := range lines {
		records = append(records, &kgo.Record{Topic: quixInput, Key: []byte(line.address), Value: []byte(line.text)})
		want[line.address]++
	}
	if err := t.cluster.produce(ctx, records); err != nil {
		return err
	}
	ends, err := t.cluster.endOffsets(ctx, quixInput)
	if err != nil {
		return err
	}
	app, err := t.startCommand("quix-"+run, exec.Command(t.dirs.installed("quix/bin/python"), "-B",
		t.dirs.source("clients/quix/visits.py"), t.cluster.bootstrap(), quixInput, quixGroup, t.file("state")))
	if err != nil {
		return err
	}
	err = app.await(ctx, t.timeout, func(ctx context.Context) error {
		return t.cluster.checkCommitted(ctx, quixGroup, quixInput, ends)
	})
	if err != nil {
		return fmt.Errorf("%w; see %s", err, app.logFile)
	}
	app.Signal(syscall.SIGTERM)
	if err := app.succeed(ctx, t.timeout); err != nil {
		return err
	}
	output, err := t.cluster.readCommitted(ctx, quixOutput)
	if err != nil {
		return err
	}
	t.logf("the %s run has ended with %d records in the output", run, len(output))
	got := map[string]int{}
	for _, r := range output {
		address := string(r.Key)
		got[address]++
		if string(r.Value) != strconv.Itoa(got[address]) {
			return fmt.Errorf("output record %d for address %s has the count %s", got[address], address, r.Value)
		}
	}
	return compareTables(got, want)
}

// rollWithAbort makes Kafka roll each partition's segment with an aborted transaction, which a
// read_committed consumer does not see.
func (c *cluster) rollWithAbort(ctx context.Context, topic string, partitions int) error {
	producer, err := c.newClient(manualPartitions, kgo.TransactionalID("runner"))
	if err != nil {
		return err
	}
	defer producer.Close()
	var records []*kgo.Record
	for p := range partitions {
		records = append(records, &kgo.Record{Topic: topic, Partition: int32(p), Key: []byte(rollKey)})
	}
	// A broker applies a new segment.ms shortly after the controller has confirmed it.
	if err := task.Sleep(ctx, 4*retryInterval); err != nil {
		return err
	}
	return transact(ctx, producer, records, kgo.TryAbort)
}
