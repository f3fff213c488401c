package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

const flinkVersion = "2.2.1"

// flinkSinks are the job's output topics, named after the sinks' transaction naming strategies. The
// strategies find an earlier run's transactions in different ways: by probing, and by listing.
var flinkSinks = []string{"incrementing", "pooling"}

var (
	flinkCheckpoint = regexp.MustCompile(`checkpoint (\S+)\n`)
	// Flink only logs a commit that the broker rejects.
	flinkCommitError = regexp.MustCompile(`ERROR \S+KafkaCommitter - .*`)
)

// flinkJob runs clients/java/FlinkCopy.java, in a new JVM after each kill.
type flinkJob struct {
	*trial
	source *source
	runs   []*program
	// checkpoint is the path of the last completed checkpoint, or "".
	checkpoint string
}

// runFlink copies the access log with a Flink job that has exactly-once sinks. The job is killed
// twice, and restored from the same checkpoint both times.
func runFlink(ctx context.Context, t *trial) (string, error) {
	source, err := t.newSource(ctx, 3, true)
	if err != nil {
		return "", err
	}
	if err := t.cluster.createTopics(ctx, flinkSinks, sourcePartitions, nil); err != nil {
		return "", err
	}
	j := &flinkJob{trial: t, source: source}
	var aborted int
	requireCopies := func(ctx context.Context) error {
		aborted = 0
		for _, topic := range flinkSinks {
			n, err := source.requireCopy(ctx, topic)
			aborted += n
			if err != nil {
				return err
			}
		}
		return nil
	}
	for _, step := range []struct {
		name string
		do   []func(context.Context) error
	}{
		{"committing across a broker kill", steps(j.start, j.copyPart, t.killNextBroker, j.commit, requireCopies)},
		{"killing the job between checkpoint and commit", steps(j.copyPart, j.freeze, j.kill, t.killEachBroker, j.checkOpen)},
		{"committing the checkpoint's transactions", steps(j.start, j.awaitRunning, requireCopies)},
		{"killing the job before a checkpoint", steps(j.copyPart, j.kill, t.killNextBroker, j.checkOpen)},
		{"repeating the commit and aborting the rest", steps(j.start, j.awaitRecopied, t.killNextBroker, j.commit, requireCopies)},
	} {
		t.logf("%s", step.name)
		for _, do := range step.do {
			if err := do(ctx); err != nil {
				return "", fmt.Errorf("%s: %w", step.name, err)
			}
		}
	}
	for _, run := range j.runs {
		// Kafka 4.4 rejects a repeated commit, although the transaction is committed.
		if line := flinkCommitError.FindString(run.log()); line != "" && t.system == "troupe" {
			return "", fmt.Errorf("%s; see %s", line, run.logFile)
		}
	}
	return fmt.Sprintf("%d lines copied once by each of %d sinks; %d aborted records; %d kills of the job, %d of brokers",
		source.written, len(flinkSinks), aborted, len(j.runs)-1, t.kills), nil
}

func steps(do ...func(context.Context) error) []func(context.Context) error { return do }

func (j *flinkJob) current() *program { return j.runs[len(j.runs)-1] }

func (j *flinkJob) start(context.Context) error {
	cmd := j.javaCommand("flink-"+flinkVersion, "FlinkCopy", j.cluster.bootstrap(), sourceTopic, j.file("checkpoints"), j.checkpoint)
	p, err := j.startCommand(fmt.Sprint("flink-", len(j.runs)), cmd)
	if err == nil {
		j.runs = append(j.runs, p)
	}
	return err
}

func (j *flinkJob) kill(context.Context) error {
	j.current().Kill()
	return nil
}

func (j *flinkJob) awaitRunning(ctx context.Context) error {
	return j.current().awaitOutput(ctx, j.timeout, "running\n")
}

// copyPart writes the next part of the access log, and waits until it is in open transactions.
func (j *flinkJob) copyPart(ctx context.Context) error {
	if err := j.source.writePart(ctx); err != nil {
		return err
	}
	return j.awaitRecords(ctx, j.source.written)
}

// awaitRecopied waits until the last part has been written a second time.
func (j *flinkJob) awaitRecopied(ctx context.Context) error {
	lastPart := (j.source.written-1)%j.source.partSize + 1
	return j.awaitRecords(ctx, j.source.written+lastPart)
}

// awaitRecords waits until each sink has written n records, committed or not.
func (j *flinkJob) awaitRecords(ctx context.Context, n int) error {
	if err := j.awaitRunning(ctx); err != nil {
		return err
	}
	return j.current().await(ctx, j.timeout, func(ctx context.Context) error {
		for _, topic := range flinkSinks {
			records, err := j.cluster.readRecords(ctx, topic, kgo.ReadUncommitted())
			if err != nil {
				return err
			}
			if len(records) < n {
				return fmt.Errorf("topic %s has %d of %d records", topic, len(records), n)
			}
		}
		return nil
	})
}

// commit takes a checkpoint, after which the sinks commit.
func (j *flinkJob) commit(ctx context.Context) error { return j.takeCheckpoint(ctx, "checkpoint") }

// freeze takes a checkpoint, and keeps the sinks from committing.
func (j *flinkJob) freeze(ctx context.Context) error { return j.takeCheckpoint(ctx, "freeze") }

func (j *flinkJob) takeCheckpoint(ctx context.Context, command string) error {
	p := j.current()
	before := p.output()
	if _, err := fmt.Fprintln(p.stdin, command); err != nil {
		return err
	}
	return p.await(ctx, j.timeout, func(context.Context) error {
		match := flinkCheckpoint.FindStringSubmatch(strings.TrimPrefix(p.output(), before))
		if match == nil {
			return errors.New("the checkpoint is not complete")
		}
		j.checkpoint = match[1]
		return nil
	})
}

// checkOpen returns an error unless each sink has left a transaction open.
func (j *flinkJob) checkOpen(ctx context.Context) error {
	for _, topic := range flinkSinks {
		if err := j.cluster.checkStable(ctx, topic); err == nil {
			return fmt.Errorf("topic %s has no open transaction", topic)
		} else if !errors.Is(err, errOpenTransaction) {
			return err
		}
	}
	return nil
}
