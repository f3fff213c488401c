package cli

import (
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

// The exit codes; `troupe --help` documents them.
const (
	ExitOK         = 0
	ExitFailed     = 1
	ExitUsage      = 2
	ExitKeyMissing = 3
	ExitKeyDeleted = 4
	ExitConflict   = 5
	ExitUnhealthy  = 10
	ExitIncomplete = 11
)

// ExitUnread is the exit code that a shell reports for a process killed by SIGPIPE: 128 plus the
// signal's number. Commands detect a closed pipe themselves, because on a quiet topic the next
// write may never come.
const ExitUnread = 128 + 13

// ExitError is a result with its own exit code. It is printed without advice.
type ExitError struct {
	Code    int
	message string
}

// Error returns the message.
func (e *ExitError) Error() string { return e.message }

// Exitf returns an *ExitError with a formatted message.
func Exitf(code int, format string, values ...any) error {
	return &ExitError{Code: code, message: fmt.Sprintf(format, values...)}
}

// StopSignals returns the signals that stop a command.
func StopSignals() []os.Signal {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it, so that the command outlives its terminal
		signals = append(signals, syscall.SIGHUP)
	}
	return signals
}
