package terminal

import (
	"context"
	"errors"
	"os/signal"
	"syscall"
)

// ErrUnread ends a long-running command, such as consume, when the reader of its output has exited.
var ErrUnread = errors.New("output pipe closed")

// WhileRead calls run, which normally continues until it is interrupted. If the reader of the
// output goes away, WhileRead cancels run's context and returns ErrUnread.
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

// OutliveReader ignores SIGPIPE, so that a write to a closed pipe fails instead of killing the
// process. It is for commands that run brokers: in `troupe serve 2>&1 | tee log`, Ctrl-C ends the
// reader first, and the broker must still close its logs. Other commands exit with their reader.
func OutliveReader() { signal.Ignore(syscall.SIGPIPE) }
