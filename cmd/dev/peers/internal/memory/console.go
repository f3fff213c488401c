package memory

import (
	"context"
	"fmt"
)

// consoleReader opens the page of a large record, and downloads its value.
func consoleReader(d dataset) connector {
	return func(_ context.Context, b *broker, n int) (step, error) {
		url := func(page string) string {
			return fmt.Sprintf("%s/topics/%s/%s/%d-0", b.HTTP, d.topic, page, d.partition(n))
		}
		return func(ctx context.Context) error {
			if err := b.call(ctx, request{url: url("records")}, discard); err != nil {
				return err
			}
			return b.call(ctx, request{url: url("download")}, discardLarge)
		}, nil
	}
}
