package main

import (
	"context"
	"fmt"
	"os/exec"
	"strings"

	"troupe/cmd/internal/launch"
)

// restSystem is Troupe with a REST listener on each broker.
type restSystem struct {
	troupeSystem
	listeners []string
}

func prepareREST(o options) (system, error) {
	const above = 100 // the brokers' other ports
	listeners, err := launch.FreeAddresses(brokerCount, o.port+above)
	return restSystem{newTroupeSystem(o.binary), listeners}, err
}

// Command implements launch.System.
func (s restSystem) Command(brokers []launch.Broker, i int) *exec.Cmd {
	cmd := s.troupeSystem.Command(brokers, i)
	cmd.Args = append(cmd.Args, "--rest", s.listeners[i])
	return cmd
}

// runEventSourcing runs the test cases of Python's eventsourcing, with an adapter for the routes by key.
func runEventSourcing(ctx context.Context, t *trial) (string, error) {
	const tests = 8
	summary := fmt.Sprintf("%d test cases of eventsourcing pass", tests)
	if !inOwnNetwork() {
		summary += "; this system allows no network namespace"
	}
	return summary, t.runPythonTests(ctx, "eventsourcing_cases", tests)
}

// runKeyedProducers writes to indexed topics with Python's Kafka clients, and reads by key.
func runKeyedProducers(ctx context.Context, t *trial) (string, error) {
	return "confluent-kafka and kafka-python write with the topic's partitioner, and another gets INVALID_RECORD",
		t.runPythonTests(ctx, "keyed_producer_cases", 4)
}

// runPythonTests runs a module of clients/python with unittest. It must pass that many tests, and skip none.
func (t *trial) runPythonTests(ctx context.Context, module string, tests int) error {
	cmd := exec.Command(t.dirs.installed("python/bin/python"), "-B", "-m", "unittest", "--verbose", module)
	cmd.Env = append(cmd.Environ(), "PYTHONPATH="+t.dirs.source("clients/python"), "NO_COLOR=1",
		"KAFKA_BOOTSTRAP="+t.cluster.bootstrap(), "REST_LISTENERS="+strings.Join(t.cluster.system.(restSystem).listeners, ","))
	p, err := t.startCommand(module, cmd)
	if err != nil {
		return err
	}
	if err := p.succeed(ctx, t.timeout); err != nil {
		return err
	}
	if log := p.log(); !strings.Contains(log, fmt.Sprintf("\nRan %d tests ", tests)) || !strings.Contains(log, "\nOK\n") {
		return fmt.Errorf("%s has not run exactly %d tests; see %s", module, tests, p.logFile)
	}
	return nil
}
