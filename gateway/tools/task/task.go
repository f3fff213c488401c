package task

import (
	"cmp"
	"context"
	"time"

	"golang.org/x/sync/errgroup"
)

// Sleep waits for d or until ctx ends, and returns ctx.Err().
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}

// Range calls f for 0 to n-1, with at most limit calls at a time. It stops at the first error, or
// when ctx ends. The context of the calls is canceled by the time that it returns.
func Range(ctx context.Context, n, limit int, f func(ctx context.Context, i int) error) error {
	calls, callCtx := errgroup.WithContext(ctx)
	calls.SetLimit(limit)
	for i := 0; i < n && callCtx.Err() == nil; i++ {
		calls.Go(func() error {
			if callCtx.Err() != nil { // Go has waited for a slot
				return nil
			}
			return f(callCtx, i)
		})
	}
	err := calls.Wait()
	return cmp.Or(context.Cause(ctx), err)
}

// Each is Range for the elements of a slice.
func Each[T any](ctx context.Context, items []T, limit int, f func(context.Context, T) error) error {
	return Range(ctx, len(items), limit, func(ctx context.Context, i int) error { return f(ctx, items[i]) })
}

// All is like Each, but an error does not stop the other calls. It returns the first error.
func All[T any](items []T, limit int, f func(T) error) error {
	var calls errgroup.Group
	calls.SetLimit(limit)
	for _, item := range items {
		calls.Go(func() error { return f(item) })
	}
	return calls.Wait()
}
