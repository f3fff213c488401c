package exchange

import (
	"slices"
	"testing"
	"testing/synctest"
)

func (b *Budget) bulkOf(port string, n int) *Hold {
	h := b.Account("client").Hold()
	h.Expect(port, n)
	return h
}

func TestCrowdOfLargeFramesStarvesNoOtherKind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, served := NewBudget(1000), make(chan *Hold)
		first := b.bulkOf("crowd", 600)
		first.Wait(600, nil)
		for i, port := range []string{"crowd", "crowd", "crowd", "other"} {
			go func() {
				h := b.bulkOf(port, 600)
				h.Wait(600, nil)
				served <- h
			}()
			b.queued(t, i+1)
		}
		if small := b.Account("client").Hold(); !small.Try(500) {
			t.Error("large frames hold up the other half of the budget")
		}
		var order []any
		for h := first; len(order) < 4; order = append(order, h.bulk.port) {
			h.Release()
			h = <-served
		}
		if !slices.Equal(order, []any{"other", "crowd", "crowd", "crowd"}) {
			t.Errorf("served %v", order)
		}
	})
}

func TestTinyRequestPassesTheLargeOnesOfItsClient(t *testing.T) {
	b := NewBudget(64 << 20)
	client := b.Account("client")
	if !client.Hold().Try(b.limit/2) || !b.bulkOf("", b.limit/2).TryFrame(b.limit/2) || !client.Hold().Try(1<<10) || client.Hold().Try(1<<20) {
		t.Error("not just the tiny request gets memory")
	}
}

// A lane is gone while its waiters retry, and must not lose its turn to those that have just had theirs.
func TestLaneThatReturnsKeepsItsTurn(t *testing.T) {
	b := NewBudget(1000)
	wait := func(port string) *waiter { return b.enqueue(b.bulkOf(port, 600), 600) }
	first, second := wait("a"), wait("b")
	first.hold.Release()
	crowd, rare := wait("a"), wait("rare")
	second.hold.Release()
	if crowd.isGranted() || !rare.isGranted() {
		t.Error("a lane overdraws twice before another one has once")
	}
}
