package main

import (
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

func TestTopicListShowsSizes(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("a-small", 1), troupetest.WithTopic("b-large", 2))
	c := transactionTest{t, b.Addr()}
	c.run(strings.Repeat("x", 100<<10), "produce b-large", cli.ExitOK)
	c.run("", "topic list", cli.ExitOK, "REPLICAS SIZE a-small", "KiB b-large")
	var listed []struct {
		Topic string
		Bytes int64
	}
	decode(t, c.run("", "topic list --sort size --output json", cli.ExitOK), &listed)
	if len(listed) != 2 || listed[0].Topic != "b-large" || listed[0].Bytes < 100<<10 || listed[1].Bytes >= 100<<10 {
		t.Errorf("sorted by size: %+v", listed)
	}
	c.run("", "topic list --sort age", cli.ExitUsage, "name or size")
	c.run("", "topic delete b-large", cli.ExitOK)
	c.run("one\n", "produce a-small", cli.ExitOK)
	c.prints("topic delete a-small", "deleted topic a-small with 1 record\n")
}
