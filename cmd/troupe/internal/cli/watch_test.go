package cli

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"troupe/cmd/troupe/local"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
)

// lateTimer is a context whose deadline has passed, but whose timer has not fired yet.
type lateTimer struct{ context.Context }

func (lateTimer) Deadline() (time.Time, bool) { return time.Now().Add(-time.Millisecond), true }

// The last poll of --exit-when-healthy begins at the deadline if --timeout is a multiple of --interval.
func TestPollAtDeadlineDoesNotBlameBrokers(t *testing.T) {
	free, err := local.FreeAddresses(2)
	if err != nil {
		t.Fatal(err)
	}
	broker, err := client.New(client.WithBroker(free...))
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	var problems strings.Builder
	s := &Session{Session: terminal.Session{Out: io.Discard, Problems: &problems}}
	show := func(ctx context.Context, _ io.Writer) error {
		_, err := broker.Ping(ctx)
		if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, client.ErrUnreachable) {
			t.Errorf("Ping returned %v, want the context's error", err)
		}
		return err
	}
	err = s.repeating(lateTimer{t.Context()}, time.Hour, true, show, func(error) bool { return true })
	if err != nil || problems.Len() > 0 {
		t.Errorf("returned %v and printed %q", err, &problems)
	}
}
