package surface

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestMissing removes one item, changes one and adds one.
func TestMissing(t *testing.T) {
	got := missing([]string{"a int", "b int", "c int"}, []string{"a int", "b string", "d int"})
	want := []string{"released was b int; now b string", "released was c int; gone"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// A change excuses one released line, and its replacement is then required instead.
func TestWithChanges(t *testing.T) {
	got := withChanges([]string{"a default 1", "ab default 1", "b default 1"}, "# b | 1 | 3\na | default 1 | default 2\n")
	if diff := cmp.Diff([]string{"a default 2", "ab default 1", "b default 1"}, got); diff != "" {
		t.Error(diff)
	}
}
