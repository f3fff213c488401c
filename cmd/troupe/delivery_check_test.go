package main

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestDeliveryCheck checks that each kind of delivery error is counted separately.
func TestDeliveryCheck(t *testing.T) {
	c := newDeliveryCheck()
	for range 6 {
		c.send()
	}
	for _, number := range []int{0, 1, 2, 3} {
		c.result(number, nil)
	}
	c.result(4, errors.New("unknown")) // 4 may be present or not; 5 got no response
	c.read("a", 1, true)
	c.read("a", 0, true) // out of order
	c.read("b", 2, true)
	c.read("b", 2, true)  // twice
	c.read("c", 4, true)  // unacknowledged but present, which is allowed
	c.read("c", 9, true)  // never sent
	c.read("c", 5, false) // altered
	want := deliverySummary{sent: 6, acknowledged: 4, failed: 1, read: 5, lost: 1, duplicated: 1, reordered: 1, altered: 2, keys: 3}
	if diff := cmp.Diff(want, c.summary(), cmp.AllowUnexported(deliverySummary{})); diff != "" {
		t.Error(diff)
	}
	if c.summary().err() == nil {
		t.Error("losses are no error")
	}
	if err := newDeliveryCheck().summary().err(); err != nil {
		t.Error(err)
	}
}
