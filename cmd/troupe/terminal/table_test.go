package terminal

import (
	"os"
	"strings"
	"testing"
)

// TestLongListsAreSummedUp checks that a terminal gets the first rows and a count of the rest, and
// that other outputs get all rows.
func TestLongListsAreSummedUp(t *testing.T) {
	rows := [][]string{{"a"}, {"b"}, {"c"}}
	for limit, want := range map[int]string{1: "NAME\na\n... 2 topics not shown; use --all to list all\n",
		2: "NAME\na\nb\n... 1 topic not shown; use --all to list all\n", 3: "NAME\na\nb\nc\n"} {
		var out strings.Builder
		if err := WriteList(&out, []string{"NAME"}, rows, limit, "topic"); err != nil || out.String() != want {
			t.Errorf("%d rows at most: %q, %v", limit, out.String(), err)
		}
	}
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
