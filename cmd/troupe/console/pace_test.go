package console

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// TestPace runs a search for a second: on an idle broker, during writes, and alongside another
// search.
func TestPace(t *testing.T) {
	for _, c := range []struct {
		name     string
		written  uint64 // writes between two checks
		searches int
		want     time.Duration // the expected duration
	}{
		{"nobody writes", 0, 1, (1 + idle.sleepRatio) * time.Second},
		{"somebody writes", 1, 1, busy.share*time.Second - maxCredit},
		{"four searches", 1, 4, 4*busy.share*time.Second - maxCredit},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				count := uint64(1 << 40) // writes from before the first check
				p := newPace(func() uint64 { count += c.written; return count })
				began, done := time.Now(), make(chan struct{})
				for range c.searches {
					go func() {
						for range 100 {
							must(t, p.begin(t.Context()))
							for range 10 {
								<-time.After(time.Millisecond)
								p.yield(t.Context())
							}
							p.end(t.Context())
						}
						done <- struct{}{}
					}()
				}
				for range c.searches {
					<-done
				}
				if took := time.Since(began); took < c.want-c.want/100 || took > c.want+c.want/100 {
					t.Errorf("it took %v, want %v", took, c.want)
				}
				gone, cancel := context.WithCancel(t.Context())
				must(t, p.begin(gone))
				cancel()
				if p.begin(gone) == nil {
					t.Error("a search whose page was closed has a turn")
				}
			})
		})
	}
}
