package serve

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"
)

const (
	// guardScript leads a child's process group, and kills it when its input is closed. That happens
	// when this program ends for any reason, even SIGKILL.
	guardScript = `trap '' HUP INT TERM; read line; kill -s KILL 0`
	// stopTime is how long a child has between SIGTERM and SIGKILL at the end of a run.
	stopTime = 2 * time.Second
	// outputTime is how long the output of a killed group may stay open. Only a process that has left
	// the group holds it for longer.
	outputTime = time.Second
)

// A child is a running command and everything that it starts.
type child struct {
	// guard is reaped last, so that the group's ID cannot be reused while it is signaled.
	guard    *exec.Cmd
	lifeline io.Closer // the guard's input
	command  *exec.Cmd
	// stdout and stderr are separate, so that a log line cannot land inside a report.
	stdout, stderr *lineReader
	// exited is closed once command.ProcessState is set.
	exited chan struct{}
	killed sync.Once
}

// startChild starts a command, and passes the lines of its output to two functions.
func startChild(args, env []string, stdout, stderr func(line string)) (*child, error) {
	c := &child{guard: exec.Command("/bin/sh", "-c", guardScript), exited: make(chan struct{})}
	c.guard.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var err error
	if c.lifeline, err = c.guard.StdinPipe(); err == nil {
		err = c.guard.Start()
	}
	if err != nil {
		return nil, err
	}
	c.command = exec.Command(args[0], args[1:]...)
	c.command.Env = env
	c.command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: c.guard.Process.Pid}
	if err := c.start(stdout, stderr); err != nil {
		close(c.exited)
		c.kill()
		return nil, err
	}
	go func() {
		_ = c.command.Wait() // ProcessState has the outcome
		close(c.exited)
	}()
	return c, nil
}

func (c *child) start(stdout, stderr func(line string)) (err error) {
	var out, errOut *os.File
	if c.stdout, out, err = newLineReader(stdout); err != nil {
		return err
	}
	defer out.Close()
	if c.stderr, errOut, err = newLineReader(stderr); err != nil {
		return err
	}
	defer errOut.Close()
	c.command.Stdout, c.command.Stderr = out, errOut
	err = c.command.Start()
	if errors.Is(err, syscall.ENOEXEC) || errors.Is(err, syscall.ENOENT) {
		return fmt.Errorf("%w; a script needs a first line such as #!/bin/sh that names an installed interpreter", err)
	}
	return err
}

func (c *child) signal(s syscall.Signal) {
	_ = syscall.Kill(-c.guard.Process.Pid, s) // fails only if every process has exited
}

// kill sends SIGKILL to the process group, and returns once all its output has been passed on.
func (c *child) kill() {
	c.killed.Do(func() {
		c.signal(syscall.SIGKILL)
		if c.command.Process != nil {
			_ = c.command.Process.Kill() // it may have left the group
		}
		<-c.exited
		c.lifeline.Close()
		_ = c.guard.Wait() // it was killed
		limit := time.Now().Add(outputTime)
		for _, r := range []*lineReader{c.stdout, c.stderr} {
			if r == nil {
				continue
			}
			select {
			case <-r.ended:
			case <-time.After(time.Until(limit)):
			}
			r.close(r == c.stderr || c.command.ProcessState != nil && c.command.ProcessState.Exited())
		}
	})
}

// stop gives the process group stopTime to exit after SIGTERM, and then kills it. It must not run
// during or after kill.
func (c *child) stop() {
	c.signal(syscall.SIGTERM)
	limit := time.After(stopTime)
	// A shell exits before its children do, but they hold its output open.
	for _, done := range []chan struct{}{c.exited, c.stdout.ended} {
		select {
		case <-done:
			continue
		case <-limit:
		}
		break
	}
	c.kill()
}
