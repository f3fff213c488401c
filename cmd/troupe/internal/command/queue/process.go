package queue

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
	"unicode/utf8"

	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/local"
	"troupe/gateway/client"
	"troupe/partitions/queues"
)

const (
	// exitReject is the exit code with which a command rejects its record: EX_DATAERR of sysexits.h.
	exitReject = 65
	// killDelay is how long a command has between SIGTERM and SIGKILL. It also limits how long the
	// processes that a command leaves behind may keep its output open.
	killDelay = 2 * time.Second
	// MaxKeyVariable is the largest key that is passed in the environment. Linux limits a variable to
	// 128 KiB, and base64 adds a third.
	MaxKeyVariable = 64 << 10
	// recordPrefix begins the names of the environment variables that describe a record.
	recordPrefix = "TROUPE_RECORD_"
)

// A recordCommand runs a program once for each record of `troupe queue work`. Every run has its own
// process group, so Ctrl-C in a terminal does not reach it, and its children can be killed with it.
type recordCommand struct {
	path           string
	args           []string // including the program's name
	env            []string // for all records
	timeout        time.Duration
	stdout, stderr io.Writer
	// killed is done when all running commands must be killed at once.
	killed context.Context
}

// A startError means that the command could not be started.
type startError struct {
	program string
	cause   error
}

func (e *startError) Error() string { return fmt.Sprintf("cannot run %q: %v", e.program, e.cause) }

// Unwrap returns client.ErrNotAttempted, so that the delivery does not count toward the limit.
func (e *startError) Unwrap() error { return client.ErrNotAttempted }

// findProgram returns the path of a program, after checking that the system can execute it.
func findProgram(name string) (string, error) {
	path, err := exec.LookPath(name)
	switch {
	case err == nil:
		err = checkScript(path)
	case errors.Is(err, fs.ErrPermission):
		err = errors.New("permission denied; make the file executable with chmod +x")
	case strings.ContainsAny(name, " |;<>$"):
		err = errors.New("no such program; the command is not run by a shell, so pass its arguments separately, " +
			"or use sh -c 'SCRIPT'")
	case errors.Is(err, exec.ErrNotFound), errors.Is(err, exec.ErrDot):
		err = errors.New("not found in $PATH; for a program in this directory, use ./" + view.Printable(name))
	case errors.Is(err, fs.ErrNotExist):
		err = errors.New("no such file")
	default:
		err = errors.Unwrap(err)
	}
	if err != nil {
		return "", &startError{name, err}
	}
	return path, nil
}

// checkScript returns an error if a file is a script without a usable interpreter.
func checkScript(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return nil // a binary may be executable without being readable
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, 256))
	line, _, _ := strings.Cut(string(head), "\n")
	rest, isScript := strings.CutPrefix(line, "#!")
	words := strings.FieldsFunc(rest, func(r rune) bool { return r == ' ' || r == '\t' })
	switch {
	case !isScript && bytes.IndexByte(head, 0) >= 0:
		return nil
	case !isScript || len(words) == 0:
		return errors.New("the script names no interpreter; add a first line such as #!/bin/sh")
	case strings.HasSuffix(line, "\r"):
		return errors.New("the script has Windows line endings; convert it with dos2unix")
	}
	interpreters := words[:1]
	if strings.HasSuffix(words[0], "/env") && len(words) == 2 && !strings.HasPrefix(words[1], "-") {
		interpreters = words // env would start, and then fail for every record
	}
	for _, interpreter := range interpreters {
		if _, err := exec.LookPath(interpreter); err != nil {
			return fmt.Errorf("its interpreter %q was not found or is not executable", interpreter)
		}
	}
	return nil
}

// commandEnvironment returns the variables that all runs share. It drops those of an enclosing
// worker's record, because a record without a key would not override all of them.
func commandEnvironment(queue string) []string {
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, recordPrefix) })
	return append(env, "TROUPE_QUEUE="+queue)
}

// recordEnvironment returns the variables that describe a delivery.
func recordEnvironment(d *client.Delivery) []string {
	env := []string{
		recordPrefix + "TOPIC=" + d.Topic,
		recordPrefix + "PARTITION=" + strconv.Itoa(int(d.Partition)),
		recordPrefix + "OFFSET=" + strconv.FormatInt(int64(d.Offset), 10),
		recordPrefix + "DELIVERY_COUNT=" + strconv.Itoa(d.Count),
	}
	env = append(env, headerEnvironment(d.Headers)...)
	if d.Key == nil {
		return env
	}
	env = append(env, recordPrefix+"KEY_SIZE="+strconv.Itoa(len(d.Key)))
	if len(d.Key) > MaxKeyVariable {
		return env
	}
	if bytes.IndexByte(d.Key, 0) < 0 {
		env = append(env, recordPrefix+"KEY="+string(d.Key))
	}
	return append(env, recordPrefix+"KEY_BASE64="+base64.StdEncoding.EncodeToString(d.Key))
}

// handle is a client.Handler that runs the command.
func (c *recordCommand) handle(ctx context.Context, d *client.Delivery) error {
	if c.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, c.timeout, fmt.Errorf("timed out after %v", c.timeout))
		defer cancel()
	}
	input, done := commandInput(d.Value)
	defer done()
	var tail tailWriter
	cmd := exec.CommandContext(ctx, c.path)
	cmd.Args, cmd.Env = c.args, slices.Concat(c.env, recordEnvironment(d))
	cmd.Stdin, cmd.Stdout, cmd.Stderr = input, c.stdout, io.MultiWriter(&tail, c.stderr)
	cmd.SysProcAttr, cmd.WaitDelay = local.ChildAttributes(), killDelay
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	if err := cmd.Start(); err != nil {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return &startError{c.args[0], err}
	}
	kill := func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // fails if the group is empty
	stop := context.AfterFunc(c.killed, kill)
	err := cmd.Wait()
	stop()
	kill()
	switch state := cmd.ProcessState; {
	case state == nil:
		return err
	case ctx.Err() != nil && (!state.Success() || errors.Is(err, ctx.Err())):
		// A command may exit with 0 on SIGTERM without having done its work.
		return errors.New(tail.reason(context.Cause(ctx).Error()))
	case state.Success():
		return nil
	case state.ExitCode() == exitReject:
		return client.Reject(tail.reason(state.String()))
	default:
		return errors.New(tail.reason(state.String()))
	}
}

// A tailWriter keeps the end of what is written to it.
type tailWriter struct{ tail []byte }

func (w *tailWriter) Write(p []byte) (int, error) {
	const keep = 2 * queues.MaxReasonBytes // room for trailing white space
	w.tail = append(w.tail, p[max(0, len(p)-keep):]...)
	w.tail = slices.Delete(w.tail, 0, max(0, len(w.tail)-keep))
	return len(p), nil
}

// reason returns the status and as much of the end of the output as fits into a dead letter.
func (w *tailWriter) reason(status string) string {
	text := strings.TrimSpace(strings.ToValidUTF8(string(w.tail), "\uFFFD"))
	start := max(0, len(status)+len(": ")+len(text)-queues.MaxReasonBytes)
	for start < len(text) && !utf8.RuneStart(text[start]) {
		start++
	}
	if start >= len(text) {
		return status
	}
	return status + ": " + text[start:]
}

// A sharedWriter lets goroutines share a writer. It drops write errors: a command must not fail,
// and use up a delivery, because the worker's own output was closed.
type sharedWriter struct {
	mu *sync.Mutex
	w  io.Writer
}

func (s sharedWriter) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, _ = s.w.Write(p)
	return len(p), nil
}

// commandInput returns a command's standard input, and a function to call once the command has ended.
//
// The input holds the whole value before the command starts. If the value were streamed and the worker
// killed, the command or its children would see a normal end of file, and act on a truncated record.
// Streaming is the last resort, for a value that does not fit into a pipe if there is no temporary
// directory.
func commandInput(value []byte) (input io.Reader, done func()) {
	f, err := filledPipe(value)
	if err != nil {
		f, err = filledFile(value)
	}
	if err != nil {
		return bytes.NewReader(value), func() {}
	}
	return f, func() { f.Close() }
}

// filledPipe returns the read end of a pipe that holds value, or an error if the value does not fit.
func filledPipe(value []byte) (*os.File, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer w.Close()
	n, fd := 0, int(w.Fd())
	if err = syscall.SetNonblock(fd, true); err == nil {
		n, err = syscall.Write(fd, value)
	}
	if err != nil || n < len(value) {
		return nil, errors.Join(io.ErrShortWrite, err, r.Close())
	}
	return r, nil
}

// filledFile returns a temporary file without a name that holds value.
func filledFile(value []byte) (*os.File, error) {
	f, err := os.CreateTemp("", "troupe-record-")
	if err != nil {
		return nil, err
	}
	if err = os.Remove(f.Name()); err == nil {
		_, err = f.WriteAt(value, 0) // leaves the position at the start
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
