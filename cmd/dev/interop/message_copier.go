package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
)

// copierProgress matches the copier's status line once it has committed a transaction.
var copierProgress = regexp.MustCompile(`"totalProcessed":[1-9]`)

// runMessageCopier copies the access log with Kafka's TransactionalMessageCopier, which aborts
// transactions at random. The copier exits at the end of its input. It therefore runs once for each
// third of the log, so that every broker is killed while it runs, however fast it is.
func runMessageCopier(ctx context.Context, t *trial) (string, error) {
	const output = "copy"
	// The copier counts offsets to find the end, so its input must not have markers.
	source, err := t.newSource(ctx, brokerCount, false)
	if err != nil {
		return "", err
	}
	if err := t.cluster.createTopics(ctx, []string{output}, sourcePartitions, nil); err != nil {
		return "", err
	}
	for run := range brokerCount {
		if err := source.writePart(ctx); err != nil {
			return "", err
		}
		copier, err := t.startProgram(fmt.Sprint("copier-", run), "tools", "org.apache.kafka.tools.TransactionalMessageCopier",
			"--broker-list", t.cluster.bootstrap(), "--input-topic", sourceTopic, "--input-partition", "-1",
			"--output-topic", output, "--consumer-group", "copier", "--transactional-id", "copier",
			"--transaction-size", "20", "--enable-random-aborts", "--group-mode", "--use-group-metadata")
		if err != nil {
			return "", err
		}
		err = copier.await(ctx, t.timeout, func(context.Context) error {
			if !copierProgress.MatchString(copier.output()) {
				return errors.New("the copier has committed nothing")
			}
			return nil
		})
		if err != nil {
			return "", err
		}
		if err := t.killUntilExit(ctx, copier, t.timeout); err != nil {
			return "", err
		}
	}
	aborted, err := source.requireCopy(ctx, output)
	if err == nil && aborted == 0 {
		err = errors.New("the copy has no aborted records")
	}
	summary := fmt.Sprintf("%d lines copied once; %d aborted records; %d kills", source.written, aborted, t.kills)
	return summary, errors.Join(err, t.checkEachKilled())
}
