package view

import (
	"strings"
	"testing"

	"troupe/gateway/protocol"
)

func TestLagNotes(t *testing.T) {
	for _, c := range []struct {
		lag        protocol.GroupLag
		cell, note string
	}{
		{protocol.GroupLag{LagSum: protocol.LagSum{Lag: 1500, Unknown: 2}}, "at least 1,500", "excludes 2 partitions whose"},
		{protocol.GroupLag{HiddenTopics: 1}, "at least 0", "excludes 1 topic that"},
		{protocol.GroupLag{LagSum: protocol.LagSum{Held: 1001}}, "at least 0", "excludes 1,001 offsets that open transactions"},
	} {
		if l := JSONLagOf(&c.lag); l.Cells()[0] != c.cell || !strings.Contains(l.Notes(), c.note) {
			t.Errorf("%+v: %q, %q; want %q, %q", c.lag, l.Cells(), l.Notes(), c.cell, c.note)
		}
	}
	if got := (JSONLag{}).Cells()[0]; got != "-" {
		t.Errorf("a lag that could not be read is shown as %q", got)
	}
}
