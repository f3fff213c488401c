package gotest

import (
	"strings"
	"testing"
)

func TestChangedVersionsArePrinted(t *testing.T) {
	before := moduleFile{Go: "1.25", Require: []moduleVersion{{"same", "v1"}, {"client", "v1"}, {"pinned", "v1"}, {"gone", "v1"}}}
	after := moduleFile{
		Go: "1.26", Require: []moduleVersion{{"new", "v1"}, {"same", "v1"}, {"client", "v2"}, {"pinned", "v2"}},
		Replace: []struct{ Old moduleVersion }{{moduleVersion{Path: "pinned"}}},
	}
	var out strings.Builder
	after.printChanges(&out, before)
	if got := out.String(); !strings.HasPrefix(got, "upgraded go 1.25 => 1.26\nupgraded client v1 => v2\nYour") ||
		!strings.Contains(got, "-replace client=client@v1 ") {
		t.Error(got)
	}
}
