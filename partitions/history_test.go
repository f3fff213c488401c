package partitions

import (
	"encoding/hex"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestHistoryBytes(t *testing.T) {
	const want = "0a" + "24000000" + "0900000000000000" + "0700000000000000" + "01000000" +
		"0200000000000000" + "0300000000000000"
	c := &Checkpoint{Index: 8, History: History{Fingerprint: 9, Since: 7, Terms: []TermStart{{2, 3}}}}
	if got := hex.EncodeToString(c.encodeSections()); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if got, err := ParseCheckpoint(c.AppendTo(nil)); err != nil || !cmp.Equal(got.History, c.History) {
		t.Errorf("parsed %+v, %v", got, err)
	}
}
