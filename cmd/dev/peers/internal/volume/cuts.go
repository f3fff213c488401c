package volume

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/gateway/tools/task"
)

// cutTime limits the load before a power cut and the recovery after it, together.
const cutTime = 2 * time.Minute

// retentionCuts cuts the power of one broker repeatedly while retention deletes, and compares its
// topics with what clients have seen.
func (r *volumeRun) retentionCuts(ctx context.Context) error {
	if err := r.start(ctx, 1); err != nil {
		return err
	}
	topics := []*watchedTopic{
		newWatchedTopic("by-size", 1, 30, history{maxBytes: 16 << 20}),
		newWatchedTopic("by-age", 2, 4, history{maxAge: 3 * time.Second}),
		// Most of its log starts free no file.
		newWatchedTopic("slow", 24, 1, history{maxAge: 3 * time.Second}),
	}
	for _, t := range topics {
		if err := t.Create(ctx, r.cluster.Seeds); err != nil {
			return err
		}
	}
	var verified int64
	for n := range r.plan.cuts {
		found, err := r.cutAndVerify(ctx, topics, n)
		if err != nil {
			return fmt.Errorf("power cut %d: %w", n+1, err)
		}
		verified += found
		fmt.Fprintf(os.Stderr, "      power cut %d of %d: %d records verified\n", n+1, r.plan.cuts, found)
	}
	r.figures.add("cuts", float64(r.plan.cuts))
	r.figures.add("verified records", float64(verified))
	return nil
}

func (r *volumeRun) cutAndVerify(ctx context.Context, topics []*watchedTopic, n int) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, cutTime)
	defer cancel()
	if err := r.cutWhileDeleting(ctx, topics, n); err != nil {
		return 0, err
	}
	if _, err := r.volume.do("remount"); err != nil {
		return 0, err
	}
	if err := r.cluster.StartAgain(ctx, 0); err != nil {
		return 0, err
	}
	// All at once, before retention can raise a log start that went back.
	var total atomic.Int64
	err := task.Range(ctx, len(topics), len(topics), func(ctx context.Context, i int) error {
		found, err := topics[i].verify(ctx, r.cluster.Seeds)
		total.Add(int64(found))
		return err
	})
	return total.Load(), err
}

// cutWhileDeleting applies the load, makes the nth power cut, and ends the broker and its clients.
func (r *volumeRun) cutWhileDeleting(ctx context.Context, topics []*watchedTopic, n int) error {
	var clients sync.WaitGroup
	defer clients.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	for _, t := range topics {
		c, err := connect(r.cluster.Seeds, kgo.MaxBufferedRecords(2000))
		if err != nil {
			return err
		}
		clients.Go(func() {
			defer c.Close() // fails the pending records
			t.produce(ctx, c, &clients)
		})
		clients.Go(func() {
			for task.Sleep(ctx, pollInterval) == nil {
				_, _ = t.observeStarts(ctx, c) // fails only when ctx ends
			}
		})
	}
	if err := r.awaitDeletion(ctx, topics); err != nil {
		return err
	}
	if n%2 == 1 {
		_ = task.Sleep(ctx, rand.N(time.Second))
	}
	surviving := []int{50, 0, 90}[n%3]
	_, err := r.volume.do(fmt.Sprint("cut ", surviving))
	r.cluster.Brokers[0].Kill()
	return err
}

// awaitDeletion waits until a log start of every topic has advanced, and then until a segment file
// disappears.
func (r *volumeRun) awaitDeletion(ctx context.Context, topics []*watchedTopic) error {
	before := make([]int64, len(topics))
	for i, t := range topics {
		before[i], _ = t.status()
	}
	var files logFiles
	for files.deletedBytes() == 0 {
		advanced := true
		for i, t := range topics {
			deleted, err := t.status()
			if err != nil {
				return err
			}
			advanced = advanced && deleted > before[i]
		}
		if advanced && files == nil {
			files = r.logFiles()
		}
		if err := task.Sleep(ctx, 2*time.Millisecond); err != nil {
			return fmt.Errorf("waiting for retention (log starts advanced: %t): %w", advanced, err)
		}
	}
	return nil
}
