package exchange

import (
	"testing"
	"testing/synctest"
	"time"
)

// When memory is short, clients get equal shares, however many connections each has.
func TestClientsGetEqualShares(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const frame, frames = 1000, 20
		b := NewBudget(frame * frames)
		connections := map[string]int{"ann": 200, "ben": 25, "cem": 25}
		taken, gone := map[string]int{}, make(chan struct{})
		for name, n := range connections {
			for range n {
				a := b.Account(name)
				go func() {
					defer a.Close()
					for {
						h := a.Hold()
						if !h.Wait(frame, gone) {
							h.Release() // its turn may have come at the same time
							return
						}
						b.mu.Lock()
						taken[name]++
						b.mu.Unlock()
						<-time.After(time.Millisecond)
						h.Release()
					}
				}()
			}
		}
		<-time.After(time.Second)
		close(gone)
		<-time.After(time.Second)
		synctest.Wait()
		equal := float64(taken["ann"]+taken["ben"]+taken["cem"]) / 3
		for name, n := range taken {
			if float64(n) < 0.9*equal || float64(n) > 1.1*equal {
				t.Errorf("%s had %d frames, an equal share is %.0f: %v", name, n, equal, taken)
			}
		}
		if b.used != 0 || len(b.accounts) != 0 {
			t.Errorf("%d bytes are held by nobody, and %d accounts are open", b.used, len(b.accounts))
		}
	})
}

// A client that holds little gets some memory even if others have taken all of it and wait for
// more. One that holds much does not.
func TestLittleIsSpared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(32_000)
		much, gone := b.Account("much"), make(chan struct{})
		if !much.Hold().Try(32_000) || much.Hold().Try(1) {
			t.Fatal("all is taken, and then one byte more")
		}
		waits := make(chan bool)
		go func() { waits <- much.Hold().Wait(100, gone) }()
		b.queued(t, 1)
		little := b.Account("little").Hold()
		if !little.Try(1000) || little.Try(1) {
			t.Error("a client has a 32nd of the budget whatever others do, and no more")
		}
		for i := range 3 {
			b.Account(string(rune('a' + i))).Hold().Try(1000)
		}
		if b.used != 36_000 || b.Account("late").Hold().Try(1) {
			t.Errorf("%d bytes are held; an eighth goes beyond the limit", b.used)
		}
		close(gone)
		<-waits
	})
}
