package cluster

import (
	"context"
	"time"

	"troupe/cmd/internal/task"
)

const (
	// firstPause is the time between the first two checks. Most operations finish quickly.
	firstPause = 20 * time.Millisecond
	// maxPause limits the later pauses.
	maxPause = 500 * time.Millisecond
)

// poll calls check until it is done or fails, or the context ends.
func poll(ctx context.Context, check func() (done bool, err error)) error {
	for pause := firstPause; ; pause = min(pause*3/2, maxPause) {
		if done, err := check(); done || err != nil {
			return err
		}
		if task.Sleep(ctx, pause) != nil {
			return ctx.Err()
		}
	}
}
