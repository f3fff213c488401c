package fanout

import (
	"slices"
	"testing"
	"time"

	"troupe/gateway/exchange"
)

// manualTimer is a clock whose timer fires when the test calls it.
type manualTimer struct {
	exchange.Clock
	fire func()
}

func (m *manualTimer) After(_ time.Duration, f func()) { m.fire = f }

func TestFanOutWithHungLane(t *testing.T) {
	var collected []int
	var hung []func(int)
	var outcomes []bool
	f := &Batch[int, int]{
		Window: 2,
		Send: func(req int, done func(int)) {
			if req < 0 {
				hung = append(hung, done)
				return
			}
			done(req * 10)
		},
		Collect: func(_, resp int) { collected = append(collected, resp) },
	}
	timer := &manualTimer{}
	f.Run(timer, [][]int{{-1, -2, -3, -4, -5}, {1, 2, 3}}, time.Second, func(timedOut bool) {
		outcomes = append(outcomes, timedOut)
	})
	if len(hung) != 2 || !slices.Equal(collected, []int{10, 20, 30}) || outcomes != nil {
		t.Fatalf("%d in flight, collected %v, outcomes %v; want 2, the second lane, none", len(hung), collected, outcomes)
	}
	hung[0](7)
	if len(hung) != 3 {
		t.Fatalf("%d requests sent after one response, want 3", len(hung))
	}
	timer.fire()
	hung[1](8)
	hung[2](9)
	if len(hung) != 3 || !slices.Equal(collected, []int{10, 20, 30, 7}) || !slices.Equal(outcomes, []bool{true}) {
		t.Errorf("after the timeout: %d sent, collected %v, outcomes %v", len(hung), collected, outcomes)
	}
}
