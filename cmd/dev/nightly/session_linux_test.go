package main

import (
	"context"
	"io"
	"os"
	"syscall"
	"testing"
	"time"

	"troupe/simulation/testenv"
)

// The child has its own process group and ignores SIGTERM. It keeps a FIFO open until it exits.
func TestStoppedCheckLeavesOutputAndNoProcess(t *testing.T) {
	testenv.Need(t, "bash")
	t.Chdir(t.TempDir())
	if err := syscall.Mkfifo("fifo", 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	exited := make(chan error, 1)
	go func() {
		fifo, err := os.Open("fifo")
		stop()
		if err == nil {
			defer fifo.Close()
			_ = fifo.SetReadDeadline(time.Now().Add(stopTimeout))
			_, err = io.ReadAll(fifo)
		}
		exited <- err
	}()
	output, err := runner{logs: "logs"}.execute(ctx, "hangs",
		`echo started; exec bash -c 'set -m; (trap "" TERM; exec sleep 60 &>fifo) & wait'`)
	if output != "started\n" || err == nil {
		t.Fatalf("output %q, error %v", output, err)
	}
	if err := <-exited; err != nil {
		t.Errorf("the child still runs: %v", err)
	}
}
