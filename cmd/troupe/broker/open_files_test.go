package broker

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"troupe/cmd/troupe/config"
)

// TestFilesAreShared checks that clients and logs together never need more files than the limit,
// and that a reduced connection limit is logged with both numbers.
func TestFilesAreShared(t *testing.T) {
	for _, c := range []struct {
		limit       int
		connections string // "": the default, 4096
		served      int
		idle, busy  int // logs that may be open with no clients, and with the max number
	}{
		{1 << 20, "", 4096, 507664, 505616},
		{20000, "", 4096, 9447, 7399},
		{4096, "", 2976, 1744, 256},
		{1024, "", 384, 256, 64},
		{1024, "100", 100, 334, 284},
		{512, "", 104, 84, 32},
		{64, "", 1, 16, 16}, // far too low, which is logged
	} {
		var given config.Sources
		if c.connections != "" {
			given.Environment = []string{"TROUPE_GATEWAY_CONNECTIONS=" + c.connections}
		}
		effective, err := config.Load(given)
		if err != nil {
			t.Fatal(err)
		}
		wanted := effective.Gateway.Limits.Connections
		var logged bytes.Buffer
		f := shareFiles(c.limit, &effective.Config, slog.New(slog.NewTextHandler(&logged, nil)))
		served := effective.Gateway.Limits.Connections
		idle := f.logs()
		f.clients.Store(int64(served))
		if busy := f.logs(); served != c.served || idle != c.idle || busy != c.busy {
			t.Errorf("limit %d: %d clients, %d logs without them, %d with; want %d, %d, %d", c.limit, served, idle, busy, c.served, c.idle, c.busy)
		}
		if all := f.reserved + served + 2*f.logs(); all > c.limit && c.limit > 100 {
			t.Errorf("limit %d: %d files may be open", c.limit, all)
		}
		if fewer := served < wanted; fewer != strings.Contains(logged.String(), "ulimit -n") {
			t.Errorf("limit %d: %d of %d clients, told %q", c.limit, served, wanted, logged.String())
		}
		if err := effective.Gateway.Limits.Validate(); err != nil {
			t.Error(err)
		}
	}
}
