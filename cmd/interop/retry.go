package main

import (
	"context"
	"fmt"
	"time"
)

const (
	retryInterval  = 250 * time.Millisecond
	attemptTimeout = 30 * time.Second
)

// retry calls attempt until it returns nil, and returns its last error after the timeout.
func retry(ctx context.Context, timeout time.Duration, attempt func(context.Context) error) error {
	deadline := time.Now().Add(timeout)
	for {
		attemptCtx, cancel := context.WithTimeout(ctx, attemptTimeout)
		err := attempt(attemptCtx)
		cancel()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("after %v: %w", timeout, err)
		}
		if err := sleep(ctx, retryInterval); err != nil {
			return err
		}
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
