package fsys

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestSyncRoundsRunEveryFsync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var rounds syncRounds
		var started atomic.Int32
		device := make(chan struct{})
		round, _ := rounds.join()
		for range 3 {
			go func() {
				own := errors.New("input/output error")
				if err := rounds.sync(func() error { started.Add(1); <-device; return own }); err != own {
					t.Errorf("got %v, want the result of the caller's own fsync", err)
				}
			}()
		}
		if synctest.Wait(); started.Load() != 0 {
			t.Error("an fsync started before the round's first had ended")
		}
		close(round)
		if synctest.Wait(); started.Load() != 3 {
			t.Errorf("%d fsyncs are running, want 3", started.Load())
		}
		close(device)
	})
}
