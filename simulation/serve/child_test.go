package serve

import (
	"syscall"
	"testing"
)

// startTree starts a shell whose own child ignores SIGTERM and holds the output open.
func startTree(t *testing.T) *child {
	ready := make(chan struct{})
	script := `(trap '' TERM; echo ready; exec sleep 600) & wait`
	c, err := startChild([]string{"sh", "-c", script}, nil, func(string) { close(ready) }, func(string) {})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.kill)
	<-ready
	return c
}

func TestKillEndsTheWholeGroup(t *testing.T) {
	c := startTree(t)
	c.signal(syscall.SIGKILL)
	<-c.stdout.ended // no process holds the pipe any more
	if <-c.exited; c.command.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		t.Errorf("the command ended with %v", c.command.ProcessState)
	}
}

func TestGuardKillsTheGroupWhenItsParentDies(t *testing.T) {
	c := startTree(t)
	c.lifeline.Close() // as the kernel does for a dead process
	<-c.stdout.ended
	if <-c.exited; c.command.ProcessState.Exited() {
		t.Errorf("the command ended with %v", c.command.ProcessState)
	}
}
