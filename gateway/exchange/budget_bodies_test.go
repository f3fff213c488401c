package exchange

import (
	"testing"
	"testing/synctest"
)

func atOnce(<-chan struct{}) {}

// Bodies get half of the budget and one more body, and what they wait for does not hold up other clients.
func TestBodiesLeaveHalfOfTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(1000)
		first, second := b.Body("", 250), b.Body("", 250)
		if !first.AwaitBody(250, atOnce) || !second.AwaitBody(250, atOnce) {
			t.Fatal("two bodies do not fill half of the budget")
		}
		if !first.AwaitBody(5000, atOnce) || b.Body("", 1).AwaitBody(1, atOnce) {
			t.Fatal("not exactly one body may exceed that")
		}
		go second.AwaitBody(5000, func(granted <-chan struct{}) { <-granted })
		b.queued(t, 1)
		other := b.Account("other").Hold()
		if !other.Try(500) || other.Try(1) {
			t.Error("another client does not get exactly the other half")
		}
		nested := first.Nested()
		if !nested.Try(200) {
			t.Error("the request that would end a body is refused")
		}
		nested.Release()
		first.Release()
		b.queued(t, 0)
		second.Release()
		if other.Release(); b.Used() != 0 {
			t.Errorf("%d bytes are held by nobody", b.Used())
		}
	})
}

func TestBodiesAndFramesShareTheBudget(t *testing.T) {
	b := NewBudget(1000)
	frames := b.Account("other").Hold()
	overdrawn := b.Body("", 50)
	if !frames.Try(1000) || !overdrawn.AwaitBody(50, atOnce) || b.Body("", 200).AwaitBody(200, atOnce) {
		t.Error("a body gets memory that frames hold")
	}
	if frames.Release(); !b.Body("", 400).AwaitBody(400, atOnce) || frames.Try(700) {
		t.Error("frames get memory that a body holds")
	}
}
