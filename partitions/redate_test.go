package partitions

import (
	"encoding/hex"
	"errors"
	"reflect"
	"testing"

	"troupe/partitions/id"
)

func TestRedatingKeepsThePeaksThatAreAhead(t *testing.T) {
	a := newApplied(1)
	a.clock = 100
	redate := func(at id.Timestamp, want ...id.Timestamp) {
		t.Helper()
		err := a.step(Entry{Index: a.index + 1, Type: EntryRedate, AppendTime: at})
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
	if err := a.step(Entry{Type: EntryRedate, Payload: []byte{0}}); !errors.Is(err, ErrDamaged) {
		t.Errorf("with a payload: %v", err)
	}
}

func TestRedatingBytes(t *testing.T) {
	c := &Checkpoint{Redating: Redating{Index: 2, Time: 3, Peaks: []id.Timestamp{4}}}
	const want = "09" + "1c000000" + "0200000000000000" + "0300000000000000" + "01000000" + "0400000000000000"
	if got := hex.EncodeToString(c.encodeSections()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got, err := ParseCheckpoint(c.AppendTo(nil)); err != nil || !reflect.DeepEqual(got.Redating, c.Redating) {
		t.Errorf("parsed as %+v, %v", got, err)
	}
	c.Redating.Time = 4
	if _, err := ParseCheckpoint(c.AppendTo(nil)); !errors.Is(err, ErrMalformed) {
		t.Errorf("with a peak that is not ahead: %v", err)
	}
}
