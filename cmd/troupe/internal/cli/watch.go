package cli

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

// Repeat calls show at every interval until done returns true for its error, show returns a usage
// error, or the context ends. On a terminal each output replaces the previous one; elsewhere it is
// appended. With changesOnly, which suits a script's log, it prints only when the error changes,
// and the final output.
func (s *Session) Repeat(ctx context.Context, interval time.Duration, changesOnly bool, show func(context.Context, io.Writer) error, done func(error) bool) error {
	return s.WhileRead(ctx, func(ctx context.Context) error { return s.repeating(ctx, interval, changesOnly, show, done) })
}

func (s *Session) repeating(ctx context.Context, interval time.Duration, changesOnly bool, show func(context.Context, io.Writer) error, done func(error) bool) error {
	wait := time.NewTicker(interval)
	defer wait.Stop()
	lastProblem, pending := "", ""
	for {
		var shown strings.Builder
		err := show(ctx, &shown)
		var usage *terminal.UsageError
		if errors.As(err, &usage) {
			return err
		}
		problem := ""
		// A request can fail for the deadline just before the context reports it.
		deadline, limited := ctx.Deadline()
		if err != nil && ctx.Err() == nil && (!limited || time.Now().Before(deadline)) {
			problem = fmt.Sprintf("troupe: %v\n", Explain(err, s.Broker))
		}
		if changesOnly && err != nil && (problem == lastProblem || problem == "") {
			pending = cmp.Or(shown.String(), pending)
		} else {
			if terminal.IsTerminal(s.Out) {
				fmt.Fprint(s.Out, clearScreen)
			}
			fmt.Fprint(s.Out, shown.String())
			fmt.Fprint(s.Problems, problem)
			lastProblem, pending = problem, ""
		}
		if done(err) {
			return nil
		}
		select {
		case <-wait.C:
		case <-ctx.Done():
			fmt.Fprint(s.Out, pending)
			return ctx.Err()
		}
	}
}

// clearScreen moves a terminal's cursor to the top and empties it.
const clearScreen = "\x1b[H\x1b[2J"
