package exchange

import (
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
)

const mib = 1 << 20

func untilGranted(granted <-chan struct{}) { <-granted }

func notAtAll(<-chan struct{}) {}

// fillWithResponses takes responses of 1 MiB until the account gets no more.
func fillWithResponses(a *Account) (holds []*Hold) {
	for h := a.Hold(); h.AwaitResponse(mib, notAtAll); h = a.Hold() {
		holds = append(holds, h)
	}
	return holds
}

func TestClientsTakeTurnsForResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(64 * mib)
		unread := fillWithResponses(b.Account("x"))
		fillWithResponses(b.Account("y"))
		served := make(chan string)
		for _, name := range []string{"a1", "a2", "a3", "b1", "c1", "b2"} {
			go func() {
				b.Account(name[:1]).Hold().AwaitResponse(mib, untilGranted)
				served <- name
			}()
			synctest.Wait()
		}
		var order []string
		for _, h := range unread[:b.Waiting()] {
			h.Release()
			order = append(order, <-served)
		}
		if diff := cmp.Diff([]string{"a1", "b1", "c1", "a2", "b2", "a3"}, order); diff != "" {
			t.Error(diff)
		}
	})
}

func TestUnreadResponsesDoNotStarveOthers(t *testing.T) {
	b := NewBudget(64 * mib)
	stalled := b.Account("stalled")
	fillWithResponses(stalled)
	granted := stalled.Hold().AwaitResponse(mib, func(<-chan struct{}) {
		if n := len(fillWithResponses(b.Account("other"))); n != 16 {
			t.Errorf("another client got %d responses, want 16", n)
		}
		if !stalled.Hold().Try(8*mib) || !stalled.Hold().AwaitResponse(1000, notAtAll) {
			t.Error("a frame or a small response from the same address has to wait")
		}
	})
	if granted || b.Waiting() != 0 {
		t.Errorf("granted: %v, and %d still wait", granted, b.Waiting())
	}
}

func TestResponsesProceedWhenFramesFillTheBudget(t *testing.T) {
	b := NewBudget(64 * mib)
	a := b.Account("a")
	a.Hold().Try(64 * mib)
	if n := len(fillWithResponses(a)); n != 8 {
		t.Errorf("%d responses, want 8", n)
	}
}

func TestHugeResponseHoldsUpNoOtherClient(t *testing.T) {
	b := NewBudget(64 * mib)
	if b.Hold().AwaitResponse(65*mib, func(<-chan struct{}) { t.Error("it waits for more than the budget") }) {
		t.Error("it got more than the budget")
	}
	other := b.Account("other").Hold()
	other.Try(8 * mib)
	granted := b.Hold().AwaitResponse(60*mib, func(<-chan struct{}) {
		if !other.AwaitResponse(mib, notAtAll) {
			t.Error("another client has to wait")
		}
		other.Release()
	})
	if !granted {
		t.Error("it got no memory from an empty budget")
	}
}

func TestUnreadResponsesAndRecordsLeaveRoomForFrames(t *testing.T) {
	b := NewBudget(64 * mib)
	a := b.Account("a")
	fillWithResponses(a)
	for h := a.Hold(); h.AwaitRecords(mib, notAtAll) > 0; h = a.Hold() {
		h.admitRecords(mib, mib)
	}
	fillWithResponses(b.Account("b"))
	if !a.Hold().Try(8 * mib) {
		t.Errorf("%d MiB are in use", b.Used()/mib)
	}
}

func TestDecodedRequestFinishesWhenFramesFillTheBudget(t *testing.T) {
	b := NewBudget(64 * mib)
	b.Hold().Try(64 * mib)
	first := b.Hold()
	if !first.AwaitRequest(4*mib, notAtAll) {
		t.Fatal("no request can be decoded")
	}
	granted := b.Hold().AwaitRequest(mib, func(<-chan struct{}) {
		if !first.AwaitResponse(1000, notAtAll) {
			t.Error("the first request waits behind the second, which waits for it")
		}
		first.Release()
	})
	if !granted {
		t.Error("the second request got no memory")
	}
}
