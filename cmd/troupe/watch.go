package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"troupe/cmd/troupe/terminal"
)

// repeat calls show at every interval until enough is true of its error, or the context ends. On a terminal each output replaces the last one, elsewhere
// it follows. A usage error ends it, too. With news, for the log of a script, it prints only changes of the error, and the last output.
func (s *session) repeat(ctx context.Context, interval time.Duration, news bool, show func(context.Context, io.Writer) error, enough func(error) bool) error {
	return s.WhileRead(ctx, func(ctx context.Context) error { return s.repeating(ctx, interval, news, show, enough) })
}

func (s *session) repeating(ctx context.Context, interval time.Duration, news bool, show func(context.Context, io.Writer) error, enough func(error) bool) error {
	wait := time.NewTicker(interval)
	defer wait.Stop()
	told, untold := "", ""
	for {
		var shown strings.Builder
		err := show(ctx, &shown)
		var wrong *terminal.UsageError
		if errors.As(err, &wrong) {
			return err
		}
		problem := ""
		// A request can fail for the deadline just before the context reports it.
		deadline, limited := ctx.Deadline()
		if err != nil && ctx.Err() == nil && (!limited || time.Now().Before(deadline)) {
			problem = fmt.Sprintf("troupe: %v\n", explain(err, s.broker))
		}
		if news && err != nil && (problem == told || problem == "") {
			untold = cmp.Or(shown.String(), untold)
		} else {
			if terminal.IsTerminal(s.Out) {
				fmt.Fprint(s.Out, clearScreen)
			}
			fmt.Fprint(s.Out, shown.String())
			fmt.Fprint(s.Problems, problem)
			told, untold = problem, ""
		}
		if enough(err) {
			return nil
		}
		select {
		case <-wait.C:
		case <-ctx.Done():
			fmt.Fprint(s.Out, untold)
			return ctx.Err()
		}
	}
}

// clearScreen moves a terminal's cursor to the top and empties it.
const clearScreen = "\x1b[H\x1b[2J"
