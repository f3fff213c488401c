package oracle

import (
	"testing"

	"troupe/partitions/id"
)

// TestOvertaken checks a burst of three batches whose second one gets a retriable error.
func TestOvertaken(t *testing.T) {
	for _, test := range []struct {
		name    string
		outcome Outcome
		third   id.Offset
		want    bool
	}{
		{"failed", OutcomeFailed, 2, true},
		{"unknown outcome, no offset in between", OutcomeUnknown, 1, true},
		{"unknown outcome, an unread offset in between", OutcomeUnknown, 2, false},
	} {
		second := &Send{Partition: somewhere, Values: []Value{2}, Invoked: 1, Completed: 2, Outcome: test.outcome, Tries: 1}
		sends := []*Send{acked(1, 2, 0, 1), second, acked(1, 2, test.third, 3)}
		burst := &Burst{Partition: somewhere, Sends: sends, Retriable: map[*Send]bool{second: true}}
		v := New(&History{Sends: sends, Bursts: []*Burst{burst}}, nil).Judge(false)
		if (v != nil) != test.want || v != nil && v.Invariant != "overtaken" {
			t.Errorf("%s: got violation %v, want one: %v", test.name, v, test.want)
		}
	}
}
