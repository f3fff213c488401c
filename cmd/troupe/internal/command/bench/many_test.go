package bench

import (
	"strings"
	"testing"

	"troupe/cmd/troupe/bench/experiment"
)

func TestManyChecksTheFileLimit(t *testing.T) {
	flags := manyFlags{recordSize: "100", Many: experiment.Many{Topics: 1, Brokers: 1, Clients: 500}}
	if err := flags.check(nil, 512); err == nil || !strings.Contains(err.Error(), "ulimit -n") {
		t.Errorf("500 connections of 512 files: %v", err)
	}
}
