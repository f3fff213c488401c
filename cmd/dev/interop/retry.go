package main

import (
	"context"
	"fmt"
	"time"

	"troupe/gateway/tools/task"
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
		if err := task.Sleep(ctx, retryInterval); err != nil {
			return err
		}
	}
}
