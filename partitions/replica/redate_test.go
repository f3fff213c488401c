package replica

import (
	"errors"
	"reflect"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

func TestRedatingKeepsThePeaksThatAreAhead(t *testing.T) {
	a := newApplied(1)
	a.clock = 100
	redate := func(at id.Timestamp, want ...id.Timestamp) {
		t.Helper()
		err := a.step(partitions.Entry{Index: a.index + 1, Type: partitions.EntryRedate, AppendTime: at})
		if err != nil || a.clock != at || want != nil && !reflect.DeepEqual(a.redating.Peaks, want) {
			t.Fatalf("redated to %d: clock %d, %+v, %v; want the peaks %v", at, a.clock, a.redating, err, want)
		}
	}
	redate(50, 100)
	redate(20, 50, 100)
	redate(50, 100)
	for at := id.Timestamp(49); at > 30; at-- {
		redate(at)
	}
	redate(30, 44, 45, 46, 47, 48, 49, 50, 100)
	if err := a.step(partitions.Entry{Type: partitions.EntryRedate, Payload: []byte{0}}); !errors.Is(err, partitions.ErrDamaged) {
		t.Errorf("with a payload: %v", err)
	}
}
