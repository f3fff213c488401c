package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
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
	if err := t.killUntilExit(ctx, test, 5*t.timeout); err != nil {
		return "", err
	}
	// The test also passes if it skips a subtest or a subtest's checks.
	passed := strings.Count(test.output(), "--- PASS: TestTxnEtl/")
	if passed != etlSubtests || strings.Contains(test.output(), "skipping validation") {
		return "", fmt.Errorf("%d of %d subtests passed, or checks were skipped; see %s", passed, etlSubtests, test.outFile)
	}
	return fmt.Sprintf("%d subtests passed; %d kills", passed, t.kills), t.checkEachKilled()
}
