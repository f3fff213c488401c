package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"syscall"
)

const (
	verifiableGroup = "verifiable"
	// ackPattern is applied by offset. A renewed record is accepted when the client returns it again.
	ackPattern = "accept,release,reject,renew"
	// defaultDeliveryLimit is share.delivery.count.limit in a group that a Kafka client creates.
	defaultDeliveryLimit = 5
)

// runJavaShareTools consumes the access log with Kafka's VerifiableShareConsumer, and inspects, resets
// and deletes the group with kafka-share-groups.
func runJavaShareTools(ctx context.Context, t *trial) (string, error) {
	source, err := t.newSource(ctx, 1, false)
	if err != nil {
		return "", err
	}
	if err := source.writePart(ctx); err != nil {
		return "", err
	}
	j := &javaShareTools{trial: t, source: source}
	topic := regexp.QuoteMeta(sourceTopic)
	group := func(args ...string) []string { return append(args, "--group", verifiableGroup) }
	reset := group("--reset-offsets", "--topic", sourceTopic, "--to-earliest", "--execute")
	for _, step := range []func(context.Context) error{
		j.start("--offset-reset-strategy", "earliest", "--acknowledgement-mode", "sync", "--ack-pattern", ackPattern),
		j.start("--acknowledgement-mode", "async", "--ack-pattern", ackPattern),
		j.awaitDrained,
		j.expect(1, `(?m)^verifiable +Stable`, "--list", "--state"),
		j.expect(2, `(?m)^verifiable .* `+topic+`:\d`, group("--describe", "--members")...),
		j.expect(sourcePartitions, `(?m)^verifiable +`+topic+` +\d +\d+ +0 *$`, group("--describe")...),
		j.expect(1, `is not empty`, reset...),
		j.stop(true),
		j.expect(1, `(?m)^verifiable .* Empty +0`, group("--describe", "--state")...),
		j.expect(sourcePartitions, `(?m)^verifiable +`+topic+` +\d +0 *$`, reset...),
		j.start("--acknowledgement-mode", "auto"),
		j.awaitDrained,
		j.stop(false),
		j.expect(1, `(?m)^`+topic+` +Successful`, group("--delete-offsets", "--topic", sourceTopic)...),
		j.expect(1, `was successful`, group("--delete")...),
		j.expect(0, verifiableGroup, "--list"),
	} {
		if err := step(ctx); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("%d lines consumed before and after an offset reset; %d admin commands run",
		source.written, j.commands), nil
}

// javaShareTools returns the steps of runJavaShareTools.
type javaShareTools struct {
	*trial
	source            *source
	consumers         []*program // those that are running
	started, commands int
}

func (j *javaShareTools) start(args ...string) func(context.Context) error {
	return func(ctx context.Context) error {
		j.started++
		consumer, err := j.startProgram(fmt.Sprint("consumer-", j.started), "tools", "org.apache.kafka.tools.VerifiableShareConsumer",
			append(args, "--bootstrap-server", j.cluster.bootstrap(), "--topic", sourceTopic, "--group-id", verifiableGroup)...)
		if err != nil {
			return err
		}
		j.consumers = append(j.consumers, consumer)
		if j.started == 1 { // The others rely on its group config.
			return consumer.awaitOutput(ctx, j.timeout, "offset_reset_strategy_set")
		}
		return consumer.awaitOutput(ctx, j.timeout, "startup_complete")
	}
}

func (j *javaShareTools) awaitDrained(ctx context.Context) error {
	return j.consumers[0].await(ctx, j.timeout, func(ctx context.Context) error {
		return j.cluster.checkDrained(ctx, verifiableGroup)
	})
}

// expect runs kafka-share-groups, whose output must match a pattern n times. It retries, because a
// member may still be joining. The tool's exit status does not report every failure.
func (j *javaShareTools) expect(n int, pattern string, args ...string) func(context.Context) error {
	return func(ctx context.Context) error {
		j.commands++
		return retry(ctx, attemptTimeout/2, func(ctx context.Context) error {
			tool, err := j.startProgram(fmt.Sprint("share-groups-", j.commands), "tools",
				"org.apache.kafka.tools.consumer.group.ShareGroupCommand", append(args, "--bootstrap-server", j.cluster.bootstrap())...)
			if err != nil {
				return err
			}
			defer tool.Kill()
			if err := tool.wait(ctx, attemptTimeout); err != nil {
				return err
			}
			got := len(regexp.MustCompile(pattern).FindAllString(tool.output()+tool.log(), -1))
			if got != n || n == 0 && !tool.Cmd.ProcessState.Success() {
				return fmt.Errorf("kafka-share-groups %s ended with %v; its output has %d matches of %q, want %d; see %s and %s",
					strings.Join(args, " "), tool.Cmd.ProcessState, got, pattern, n, tool.outFile, tool.logFile)
			}
			return nil
		})
	}
}

// stop closes the consumers, and checks how often they received each record.
func (j *javaShareTools) stop(patterned bool) func(context.Context) error {
	return func(ctx context.Context) error {
		var output strings.Builder
		for _, consumer := range j.consumers {
			consumer.Signal(syscall.SIGTERM)
			if err := consumer.wait(ctx, j.timeout); err != nil {
				return err
			}
			if !strings.Contains(consumer.output(), "shutdown_complete") {
				return fmt.Errorf("a consumer did not shut down; see %s", consumer.logFile)
			}
			output.WriteString(consumer.output())
		}
		j.consumers = nil
		return checkVerifiable(output.String(), j.source.ends, patterned)
	}
}

// checkVerifiable checks the events of consumers that have drained partitions with the given ends. If
// patterned is set, they followed ackPattern. Otherwise they accepted everything.
func checkVerifiable(output string, ends []int64, patterned bool) error {
	type position struct{ partition, offset int64 }
	consumed, acknowledged := map[position]int{}, map[position]int{}
	for line := range strings.Lines(output) {
		var event struct {
			Name, Error string
			Success     bool
			Partitions  []struct {
				Partition int64
				Offsets   []int64
			}
		}
		if err := json.Unmarshal([]byte(line), &event); err != nil {
			return fmt.Errorf("event %q: %w", line, err)
		}
		if event.Name == "offsets_acknowledged" && !event.Success {
			return errors.New("an acknowledgement failed: " + event.Error)
		}
		counts := map[string]map[position]int{"records_consumed": consumed, "offsets_acknowledged": acknowledged}[event.Name]
		for _, p := range event.Partitions {
			for _, offset := range p.Offsets {
				counts[position{p.Partition, offset}]++
			}
		}
	}
	for partition, end := range ends {
		for offset := range end {
			at, want := position{int64(partition), offset}, 1
			if patterned {
				want = []int{1, defaultDeliveryLimit, 1, 2}[offset%4]
			}
			if consumed[at] != want || acknowledged[at] == 0 {
				return fmt.Errorf("offset %d of partition %d was consumed %d times, want %d, and acknowledged %d times",
					offset, partition, consumed[at], want, acknowledged[at])
			}
		}
	}
	return nil
}
