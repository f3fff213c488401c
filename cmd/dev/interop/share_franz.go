package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

var franzShareTests = []string{"TestShareGroupETL", "TestShareGroupAckOnClose", "TestShareGroupOffsetsAdmin"}

// runFranzShareTests runs the share group tests among franz-go's own tests.
func runFranzShareTests(ctx context.Context, t *trial) (string, error) {
	const records = 20_000
	cmd := exec.Command(t.dirs.installed("kgo.test"), "-test.run", "^("+strings.Join(franzShareTests, "|")+")$", "-test.v",
		"-test.timeout", t.timeout.String(), "-test.parallel", fmt.Sprint(len(franzShareTests)))
	cmd.Env = append(os.Environ(), "KGO_SEEDS="+t.cluster.bootstrap(), fmt.Sprint("KGO_TEST_RF=", t.cluster.layout.size()),
		fmt.Sprint("KGO_TEST_RECORDS=", records))
	test, err := t.startCommand("tests", cmd)
	if err != nil {
		return "", err
	}
	if err := test.succeed(ctx, 2*t.timeout); err != nil {
		return "", err
	}
	// The program also succeeds if it skips tests, as it does if the broker lacks an API version.
	for _, name := range franzShareTests {
		if output := test.output(); !strings.Contains(output, "--- PASS: "+name+" ") || strings.Contains(output, "--- SKIP") {
			return "", fmt.Errorf("%s did not pass, or a test was skipped; see %s", name, test.outFile)
		}
	}
	return fmt.Sprintf("%d tests passed with %d records", len(franzShareTests), records), nil
}
