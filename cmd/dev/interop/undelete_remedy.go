package main

import (
	"context"
	"errors"
	"os/exec"
	"strings"

	"troupe/cmd/internal/launch"
)

// noteRemedy keeps the resets that a command has printed for the client's group.
func (a *accident) noteRemedy(output string) {
	for line := range strings.Lines(output) {
		if line = strings.TrimSpace(line); strings.HasPrefix(line, "troupe group reset "+a.name+" ") {
			a.remedy = append(a.remedy, line)
		}
	}
}

// recoverSkipped is called once the group has read to the end. If it has skipped records, the command must
// have printed a remedy that delivers all of them.
func (a *accident) recoverSkipped(ctx context.Context) error {
	live, err := a.t.cluster.readLog(ctx, a.name, a.t.partitions)
	if err != nil {
		return err
	}
	missing := func(h *history) []string {
		if a.names.renamed { // the warm-up was in the other topic
			h = &history{deliveries: h.deliveries}
		}
		return skippedRecords(h, live)
	}
	if a.missed = len(inspect(a.session, missing)); a.missed == 0 || len(a.remedy) == 0 {
		return nil // a skip without a remedy fails in judge
	}
	if a.closeConsumers(ctx); a.failed() != nil {
		return nil
	}
	for _, line := range a.remedy {
		if err := retry(ctx, a.t.timeout, func(ctx context.Context) error { return a.paste(ctx, line) }); err != nil {
			return err
		}
	}
	a.join()
	err = retry(ctx, a.t.timeout, func(context.Context) error {
		if left := inspect(a.session, missing); len(left) > 0 {
			return errors.New(left[0])
		}
		return nil
	})
	if err != nil {
		a.fail(skipped, "after the printed reset: "+err.Error())
	}
	a.update(func(h *history) {
		for p := range a.t.partitions {
			h.deliveredFrom[p] = len(h.sends) // the skipped records have arrived out of order
		}
	})
	return nil
}

// paste runs a printed command line in a shell.
func (a *accident) paste(ctx context.Context, line string) error {
	return launch.Run(exec.CommandContext(ctx, "sh", "-c", `exec "$0"`+strings.TrimPrefix(line, "troupe"), a.t.binary))
}
