package console

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// TestPace runs a search for a second: under various loads, and alongside other searches.
func TestPace(t *testing.T) {
	unloaded, loaded := (1+idle.sleepRatio)*time.Second, busy.share*time.Second-maxCredit
	for _, c := range []struct {
		name      string
		cores     int
		writes    float64 // per second
		busyCores float64 // apart from the searches
		searches  int
		want      time.Duration // the expected duration
	}{
		{"idle", 1, 0, 0, 1, unloaded},
		{"a few writes", 2, 5, 0.01, 1, unloaded},
		{"half the load", 2, 500, 0.1, 1, busy.share/2*time.Second - maxCredit},
		{"many writes", 2, 2000, 0.2, 1, loaded},
		{"many writes on many cores", 64, 1000, 0.2, 1, unloaded},
		{"few writes and busy cores", 2, 5, 1.8, 1, loaded},
		{"four searches", 2, 2000, 0.2, 4, 4*busy.share*time.Second - maxCredit},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began, done := time.Now(), make(chan struct{})
				const earlier = 1 << 40 // work from before the first check
				var searched time.Duration
				p := newPace(func() uint64 { return earlier + uint64(c.writes*time.Since(began).Seconds()) })
				p.load.cpuTime = func() time.Duration {
					return earlier + searched + time.Duration(c.busyCores*float64(time.Since(began)))
				}
				p.load.cores = c.cores
				for range c.searches {
					go func() {
						for range 100 {
							must(t, p.begin(t.Context()))
							for range 10 {
								<-time.After(time.Millisecond)
								searched += time.Millisecond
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
