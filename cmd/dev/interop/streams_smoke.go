package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"troupe/gateway/tools/task"
)

const smokeTest = "org.apache.kafka.streams.tests.StreamsSmokeTest"

// smokeTopics are the input and the outputs of StreamsSmokeTest, which does not create them.
var smokeTopics = []string{
	"data", "echo", "max", "min", "min-raw", "min-suppressed", "sws-raw", "sws-suppressed",
	"dif", "sum", "cnt", "avg", "wcnt", "tagg", "fk",
}

// runSmokeTest runs Kafka's StreamsSmokeTest with exactly_once_v2: a processor, and a driver
// that writes the input and verifies the results.
func (p groupProtocol) runSmokeTest(ctx context.Context, t *trial) (string, error) {
	if err := t.cluster.createTopics(ctx, smokeTopics, 3, nil); err != nil {
		return "", err
	}
	properties := t.file("smoke.properties")
	err := writeProperties(properties, map[string]string{
		"bootstrap.servers":    t.cluster.bootstrap(),
		"group.protocol":       string(p),
		"processing.guarantee": "exactly_once_v2",
		"replication.factor":   fmt.Sprint(brokerCount),
	})
	if err != nil {
		return "", err
	}
	processor, err := t.startProgram("processor", "smoke", smokeTest, properties, "process")
	if err != nil {
		return "", err
	}
	if err := processor.awaitOutput(ctx, t.timeout, "SMOKE-TEST-CLIENT-STARTED"); err != nil {
		return "", err
	}
	driver, err := t.startProgram("driver", "smoke", smokeTest, properties, "run")
	if err != nil {
		return "", err
	}
	if err := processor.awaitOutput(ctx, t.timeout, "processed 100 records"); err != nil {
		return "", err
	}
	err = t.disruptSmokeTest(ctx, driver)
	if strings.Contains(processor.output(), "SMOKE-TEST-CLIENT-EXCEPTION") {
		err = errors.Join(err, fmt.Errorf("the processor failed; see %s", processor.outFile))
	}
	if err != nil {
		return "", err
	}
	if err := t.cluster.checkProtocol(ctx, "SmokeTest", p); err != nil {
		return "", err
	}
	// The driver also reports success if it has received duplicates.
	if out := driver.output(); !strings.Contains(out, "\nSUCCESS\n") || !strings.Contains(out, "ALL-RECORDS-DELIVERED") ||
		strings.Contains(out, "PROCESSED-MORE-THAN-GENERATED") {
		return "", fmt.Errorf("the driver found wrong results; see %s", driver.outFile)
	}
	return fmt.Sprintf("all records delivered once, all aggregates right; %d kills", t.kills), t.checkEachKilled()
}

// disruptSmokeTest kills the brokers in turn while the driver writes and while it verifies.
//
// In between, the driver is paused until the processor is idle. Its verification starts by reading
// the high watermarks and then the last stable offsets, and fails if one of the latter is higher.
// On any broker, that happens if the processor commits between the two requests.
func (t *trial) disruptSmokeTest(ctx context.Context, driver *program) error {
	writing := func() bool { return !strings.Contains(driver.output(), " 18000 records produced") }
	if err := t.killWhile(ctx, driver, 4*t.timeout, writing); err != nil {
		return err
	}
	for deadline := time.Now().Add(t.timeout); !strings.Contains(driver.log(), "client.id = verifier"); {
		if !driver.Running() || time.Now().After(deadline) {
			return fmt.Errorf("the driver has not started to verify; see %s", driver.logFile)
		}
		if err := task.Sleep(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
	driver.Signal(syscall.SIGSTOP)
	if err := t.awaitSmokeTestIdle(ctx); err != nil {
		return err
	}
	driver.Signal(syscall.SIGCONT)
	return t.killUntilExit(ctx, driver, t.timeout)
}

// awaitSmokeTestIdle waits until the processor has consumed its input and its outputs stop growing.
func (t *trial) awaitSmokeTestIdle(ctx context.Context) error {
	const quiet = 3 * time.Second
	input, err := t.cluster.endOffsets(ctx, "data")
	if err != nil {
		return err
	}
	var last []int64
	changed := time.Now()
	return retry(ctx, t.timeout, func(ctx context.Context) error {
		if err := t.cluster.checkCommitted(ctx, "SmokeTest", "data", input); err != nil {
			return err
		}
		var all []int64
		for _, topic := range smokeTopics {
			ends, err := t.cluster.endOffsets(ctx, topic)
			if err != nil {
				return err
			}
			all = append(all, ends...)
		}
		if !slices.Equal(all, last) {
			last, changed = all, time.Now()
		}
		if time.Since(changed) < quiet {
			return errors.New("the processor is still writing")
		}
		return nil
	})
}
