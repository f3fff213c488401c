package partitions

import (
	"encoding/hex"
	"errors"
	"reflect"
	"testing"

	"troupe/partitions/id"
)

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
