package rig

import (
	"context"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// TestServerThatEnds is told at once, with the place of its log.
func TestServerThatEnds(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	_, err := StartServer(ctx, t.TempDir(), "127.0.0.1:1", exec.Command("false"))
	if err == nil || ctx.Err() != nil || !strings.Contains(err.Error(), "server.log") {
		t.Errorf("%v", err)
	}
}

func TestCPUSeconds(t *testing.T) {
	if got := CPUSeconds([]byte("7 (C2 (a) b) S 1 7 7 0 -1 4194560 11 12 13 14 250 50 900 900 20 0")); got != 3 {
		t.Errorf("cpuSeconds() = %v, want 3", got)
	}
}
