package main

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"troupe/gateway/tools/task"
)

// killInterval is how long the cluster stays healthy between two kills.
const killInterval = time.Second

// killNextBroker kills and restarts the broker whose turn it is.
func (t *trial) killNextBroker(ctx context.Context) error {
	i := t.kills % brokerCount
	t.kills++
	t.logf("killing broker %d", i)
	return t.cluster.restart(ctx, i, syscall.SIGKILL, nil)
}

// killEachBroker kills and restarts the brokers in turn, so that they serve what is on their disks.
func (t *trial) killEachBroker(ctx context.Context) error {
	for range brokerCount {
		if err := t.killNextBroker(ctx); err != nil {
			return err
		}
	}
	return nil
}

// killWhile kills the brokers in turn while a program runs and condition holds.
func (t *trial) killWhile(ctx context.Context, p *program, timeout time.Duration, condition func() bool) error {
	for deadline := time.Now().Add(timeout); p.Running() && condition(); {
		if time.Now().After(deadline) {
			return fmt.Errorf("the program has not finished after %v; see %s", timeout, p.logFile)
		}
		if err := t.killNextBroker(ctx); err != nil {
			return err
		}
		if err := task.Sleep(ctx, killInterval); err != nil {
			return err
		}
	}
	return nil
}

// killUntilExit kills the brokers in turn while a program runs. The program must exit with status 0.
func (t *trial) killUntilExit(ctx context.Context, p *program, timeout time.Duration) error {
	if err := t.killWhile(ctx, p, timeout, func() bool { return true }); err != nil {
		return err
	}
	if !p.Cmd.ProcessState.Success() {
		return fmt.Errorf("the program ended with %v; see %s and %s", p.Cmd.ProcessState, p.outFile, p.logFile)
	}
	return nil
}

// checkEachKilled returns an error unless every broker has been killed.
func (t *trial) checkEachKilled() error {
	if t.kills < brokerCount {
		return fmt.Errorf("only %d of %d brokers were killed", t.kills, brokerCount)
	}
	return nil
}
