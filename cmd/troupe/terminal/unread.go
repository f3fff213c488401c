package terminal

import (
	"context"
	"errors"
	"os/signal"
	"syscall"
)

// ErrUnread ends a command that goes on, such as consume, when the program that read its output has ended.
var ErrUnread = errors.New("output pipe closed")

// WhileRead runs what goes on until it is interrupted. It ends the context, and returns ErrUnread, when nobody reads the output any
// more.
func (s *Session) WhileRead(ctx context.Context, run func(context.Context) error) error {
	out, ok := s.Out.(syscall.Conn)
	if !ok {
		return run(ctx)
	}
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	defer onceUnread(out, func() { end(ErrUnread) })()
	err := run(ctx)
	if errors.Is(context.Cause(ctx), ErrUnread) {
		return ErrUnread
	}
	return err
}

// OutliveReader has writes to a pipe that nobody reads any more fail, where the first one to the output or the log would end the
// process by SIGPIPE. It is for commands that run brokers: Ctrl-C ends `troupe serve 2>&1 | tee log` with the reader first, and the
// logs are still to be closed. Other commands end with their reader.
func OutliveReader() { signal.Ignore(syscall.SIGPIPE) }
