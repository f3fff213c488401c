package wal

import (
	"bytes"
	"errors"
	"sync"
	"testing"

	"troupe/partitions/id"
)

// readBeside repeatedly reads a whole story from several goroutines, and calls also after each
// pass, until stop returns. Every batch must match the story, and the only permitted error is gone.
func readBeside(t *testing.T, l *Log, s *story, gone error, also func()) (stop func()) {
	t.Helper()
	done := make(chan struct{})
	snapshot := *s // a concurrent writer may add to the story
	var group sync.WaitGroup
	for range 4 {
		group.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
				}
				for from := id.Offset(0); from < snapshot.offset; from += 2 {
					batches, err := l.ReadBatches(from, snapshot.offset, 1)
					if err == nil && !bytes.Equal(batches[0], snapshot.batchAt(from)) {
						t.Errorf("another batch than that at offset %d", from)
					}
					if err != nil && !errors.Is(err, gone) {
						t.Errorf("offset %d: %v", from, err)
					}
				}
				also()
			}
		})
	}
	return func() {
		close(done)
		group.Wait()
	}
}
