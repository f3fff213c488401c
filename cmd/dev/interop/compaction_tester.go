package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"troupe/gateway/tools/task"

	"github.com/twmb/franz-go/pkg/kadm"
)

// minReduction is the percentage of the records that compaction must have removed when the tester
// consumes. With 20 duplicates per key, the max is 95.
const minReduction = 75

var (
	testerTopics    = regexp.MustCompile(`to topics (\S+)\n`)
	testerReduction = regexp.MustCompile(`\d+ rows of data produced, \d+ rows of data consumed \((\d+)\D\d% reduction\)`)
	testerVerdict   = regexp.MustCompile(`Validated [1-9]\d* values, 0 mismatches`)
)

// runCompactionTester runs Kafka's LogCompactionTester, and kills the brokers in turn until it exits.
func runCompactionTester(ctx context.Context, t *trial) (string, error) {
	tester, err := t.startProgram("tester", "tools", "org.apache.kafka.tools.LogCompactionTester",
		"--bootstrap-server", t.cluster.bootstrap(), "--topics", "3", "--messages", "500000", "--duplicates", "20",
		"--percent-deletes", "10", "--compression-type", "lz4", "--sleep", "20")
	if err != nil {
		return "", err
	}
	var topics []string
	err = tester.await(ctx, t.timeout, func(context.Context) error {
		match := testerTopics.FindStringSubmatch(tester.output())
		if match == nil {
			return errors.New("the tester has not created its topics")
		}
		topics = strings.Split(match[1], ",")
		return nil
	})
	if err != nil {
		return "", err
	}
	// The tester creates its topics with default configs and, on Kafka, one replica. It is paused while
	// the runner changes both.
	tester.Signal(syscall.SIGSTOP)
	if err := errors.Join(t.cluster.setConfigs(ctx, topics, quickCompaction), t.cluster.replicate(ctx, topics)); err != nil {
		return "", err
	}
	tester.Signal(syscall.SIGCONT)
	kills, killsWhileProducing := 0, 0
	for deadline := time.Now().Add(3 * t.timeout); tester.Running(); kills++ {
		if time.Now().After(deadline) {
			return "", fmt.Errorf("the tester has not exited after %v; see %s", 3*t.timeout, tester.logFile)
		}
		if err := task.Sleep(ctx, time.Second); err != nil {
			return "", err
		}
		if !strings.Contains(tester.output(), "Sleeping") {
			killsWhileProducing++
		}
		t.logf("killing broker %d", kills%brokerCount)
		if err := t.cluster.restart(ctx, kills%brokerCount, syscall.SIGKILL, nil); err != nil {
			return "", err
		}
	}
	reduction, verdict := testerReduction.FindStringSubmatch(tester.output()), testerVerdict.FindString(tester.output())
	if !tester.Cmd.ProcessState.Success() || reduction == nil || verdict == "" {
		return "", fmt.Errorf("the tester ended with %v; see %s and %s", tester.Cmd.ProcessState, tester.outFile, tester.logFile)
	}
	summary := fmt.Sprintf("%s; %s; %d broker kills, %d of them while the tester was producing",
		verdict, reduction[0], kills, killsWhileProducing)
	if percent, _ := strconv.Atoi(reduction[1]); percent < minReduction {
		return "", fmt.Errorf("the log shrank by less than %d%%: %s", minReduction, summary)
	}
	if kills < brokerCount || killsWhileProducing == 0 {
		return "", fmt.Errorf("too few brokers were killed: %s", summary)
	}
	return summary, nil
}

// replicate reassigns topics of one partition to all brokers, and waits until that is complete.
func (c *cluster) replicate(ctx context.Context, topics []string) error {
	err := c.administer(ctx, topics, nil, func(ctx context.Context, a *kadm.Client, topic string) error {
		metadata, err := a.Metadata(ctx, topic)
		if err := errors.Join(err, metadata.Topics.Error()); err != nil {
			return err
		}
		replicas := slices.Clone(metadata.Topics[topic].Partitions[0].Replicas)
		for _, id := range metadata.Brokers.NodeIDs() {
			if !slices.Contains(replicas, id) {
				replicas = append(replicas, id)
			}
		}
		var request kadm.AlterPartitionAssignmentsReq
		request.Assign(topic, 0, replicas)
		resp, err := a.AlterPartitionAssignments(ctx, request)
		return errors.Join(err, resp.Error())
	})
	if err != nil {
		return err
	}
	return c.awaitHealthy(ctx)
}
