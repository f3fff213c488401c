package main

import (
	"os/exec"
	"strings"
	"testing"

	"troupe/simulation/seaweed"
)

func TestCheckSkipped(t *testing.T) {
	for _, c := range []struct {
		name, reason  string
		listed, fails bool
	}{
		{"compaction", "no compacted topic", false, false},
		{"cut", "no network namespaces: operation not permitted", true, false},
		{"cut", "no network namespaces: " + exec.Command("no-such-tool").Run().Error(), false, true},
		{"packet delay and loss", "open /dev/net/tun: no such device", true, false},
		{"tiering", seaweed.ErrNotInstalled.Error(), false, true},
	} {
		var out strings.Builder
		err := checkSkipped(&out, map[string]string{c.name: c.reason})
		if (err != nil) != c.fails || strings.HasPrefix(out.String(), "UNSUPPORTED: ") != c.listed {
			t.Errorf("%+v: printed %q and returned %v", c, &out, err)
		}
	}
}
