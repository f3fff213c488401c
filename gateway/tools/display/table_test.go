package display

import (
	"strings"
	"testing"
)

// TestLongListsAreSummedUp checks that a list shows its first rows and a count of the rest.
func TestLongListsAreSummedUp(t *testing.T) {
	rows := [][]string{{"a"}, {"b"}, {"c"}}
	for limit, want := range map[int]string{1: "NAME\na\n... 2 topics not shown; use --all to list all\n",
		2: "NAME\na\nb\n... 1 topic not shown; use --all to list all\n", 3: "NAME\na\nb\nc\n"} {
		var out strings.Builder
		if err := WriteList(&out, []string{"NAME"}, rows, limit, "topic"); err != nil || out.String() != want {
			t.Errorf("%d rows at most: %q, %v", limit, out.String(), err)
		}
	}
}
