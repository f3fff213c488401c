package terminal

import (
	"os"
	"strings"
	"testing"
)

func TestOnlyATerminalLimitsRows(t *testing.T) {
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0) // a device, as a terminal is
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	for _, c := range []struct {
		session Session
		limit   bool
	}{{Session{Out: null}, true}, {Session{Out: null, all: true}, false}, {Session{Out: &strings.Builder{}}, false}} {
		if got := c.session.Rows(); (got == maxRows) != c.limit {
			t.Errorf("%+v: %d rows", c.session, got)
		}
	}
}
