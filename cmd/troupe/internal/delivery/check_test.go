package delivery

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestDeliveryCheck checks that each kind of delivery error is counted separately.
func TestDeliveryCheck(t *testing.T) {
	c := NewCheck()
	for range 6 {
		c.Send()
	}
	for _, number := range []int{0, 1, 2, 3} {
		c.Result(number, nil)
	}
	c.Result(4, errors.New("unknown")) // 4 may be present or not; 5 got no response
	c.Read("a", 1, true)
	c.Read("a", 0, true) // out of order
	c.Read("b", 2, true)
	c.Read("b", 2, true)  // twice
	c.Read("c", 4, true)  // unacknowledged but present, which is allowed
	c.Read("c", 9, true)  // never sent
	c.Read("c", 5, false) // altered
	want := Summary{Sent: 6, Acknowledged: 4, Failed: 1, Read: 5, Lost: 1, Duplicated: 1, Reordered: 1, Altered: 2, Keys: 3}
	if diff := cmp.Diff(want, c.Summary(), cmp.AllowUnexported(Summary{})); diff != "" {
		t.Error(diff)
	}
	if c.Summary().Err() == nil {
		t.Error("losses are no error")
	}
	if err := NewCheck().Summary().Err(); err != nil {
		t.Error(err)
	}
}
