package task

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyAllContinuesAfterAnError(t *testing.T) {
	calls, errs := 0, []error{nil, io.EOF, io.ErrClosedPipe, nil}
	err := Each(t.Context(), errs, 1, func(_ context.Context, err error) error { calls++; return err })
	if err != io.EOF || calls != 2 {
		t.Errorf("Each returned %v after %d calls", err, calls)
	}
	calls = 0
	if err := All(errs, 1, func(err error) error { calls++; return err }); err != io.EOF || calls != 4 {
		t.Errorf("All returned %v after %d calls", err, calls)
	}
}

func TestRangeKeepsItsLimitAndReportsAnInterruption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeoutCause(t.Context(), 4*time.Second, io.EOF)
		defer cancel()
		began := time.Now()
		sleep := func(ctx context.Context, _ int) error { _ = Sleep(ctx, time.Second); return nil }
		if err := Range(ctx, 6, 2, sleep); err != nil || time.Since(began) != 3*time.Second {
			t.Errorf("returned %v after %v", err, time.Since(began))
		}
		if err := Range(ctx, 6, 2, sleep); err != io.EOF {
			t.Errorf("an interrupted call returned %v", err)
		}
	})
}
