package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"troupe/gateway/tools/task"
)

// etlSubtests is the number of subtests of TestTxnEtl: one for each kind of group.
const etlSubtests = 6

// runFranzETL runs TestTxnEtl of franz-go's own tests, and kills the brokers in turn until it exits.
func runFranzETL(ctx context.Context, t *trial) (string, error) {
	cmd := exec.Command(t.dirs.installed("kgo.test"), "-test.run", "^TestTxnEtl$", "-test.v")
	cmd.Env = append(os.Environ(), "KGO_SEEDS="+t.cluster.bootstrap())
	test, err := t.startCommand("etl", cmd)
	if err != nil {
		return "", err
	}
	err = test.await(ctx, t.timeout, func(context.Context) error {
		if !strings.Contains(test.log(), "beginning to manage the") {
			return errors.New("no consumer has started")
		}
		return nil
	})
	if err != nil {
		return "", err
	}
	paused, err := killWithPause(ctx, t, test)
	if err != nil {
		return "", err
	}
	// The test also passes if it skips a subtest or a subtest's checks.
	passed := strings.Count(test.output(), "--- PASS: TestTxnEtl/")
	if passed != etlSubtests || strings.Contains(test.output(), "skipping validation") {
		return "", fmt.Errorf("%d of %d subtests passed, or checks were skipped; see %s", passed, etlSubtests, test.outFile)
	}
	return fmt.Sprintf("%d subtests passed; %d kills, paused for %.0f s", passed, t.kills, paused.Seconds()), t.checkEachKilled()
}

// etlPause exceeds the session timeout of 45 s, plus the time that a coordinator needs to start.
const etlPause = time.Minute

// killWithPause is killUntilExit with one pause, whose length it returns. A kill can interrupt the
// test's removal of a static member, which then keeps its partitions until its session ends. Each
// new coordinator restarts that session, so it cannot end while the kills continue.
func killWithPause(ctx context.Context, t *trial, test *program) (paused time.Duration, err error) {
	pause := time.Now().Add(t.timeout)
	if err := t.killWhile(ctx, test, 2*t.timeout, func() bool { return time.Now().Before(pause) }); err != nil {
		return 0, err
	}
	for ; test.Running() && paused < etlPause; paused += time.Second {
		if err := task.Sleep(ctx, time.Second); err != nil {
			return paused, err
		}
	}
	return paused, t.killUntilExit(ctx, test, 4*t.timeout)
}
