package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"troupe/cmd/dev/released"
	"troupe/cmd/dev/released/kafkaview"
)

// fillHeld is fillWithFeatures by the release at feature level 30, which holds the level of the
// release that founded the cluster.
func fillHeld(c *cluster) (err error) {
	if err := c.each(line{"", "topic create early"}, line{"founder\n", "produce early"}); err != nil {
		return err
	}
	if err := c.stop(); err != nil {
		return err
	}
	fmt.Fprintf(c.transcript, "# from here on, with the program of commit %.7s\n", released.Last)
	if c.program, err = released.Last.Program(c.ctx); err != nil {
		return err
	}
	c.flags = slices.Concat(c.flags, []string{"--set", "cluster.hold_feature_level=true"})
	if err := c.start(); err != nil {
		return err
	}
	return fillWithFeatures(c)
}

// fillWithLostBroker is fillWithFeatures on a cluster that then loses its last broker, which is not
// decommissioned.
func fillWithLostBroker(c *cluster) error {
	if err := fillWithFeatures(c); err != nil {
		return err
	}
	last := len(c.processes) - 1
	fmt.Fprintf(c.transcript, "# broker %d is killed with SIGKILL, and its directory is deleted\n", last+1)
	c.processes[last].Kill()
	c.processes = c.processes[:last]
	if err := os.RemoveAll(filepath.Dir(c.data(last))); err != nil {
		return err
	}
	err := c.await("the others take over", func() error {
		_, err := kafkaview.Report(c.ctx, address(0, kafkaPort), adminUser, adminPassword)
		return err
	})
	if err != nil {
		return err
	}
	return c.each(line{"after the loss\n", "produce journaled"})
}
