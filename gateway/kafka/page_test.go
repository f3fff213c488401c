package kafka

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// The table of APIs in COMPATIBILITY.md must match apis.
func TestPage(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/COMPATIBILITY.md")
	if err != nil {
		t.Fatal(err)
	}
	var want strings.Builder
	for _, a := range apis {
		fmt.Fprintf(&want, "| %s | %d | %d to %d |\n", a.name, a.key, a.minVersion, a.maxVersion)
	}
	if !strings.Contains(string(page), "|---|---|---|\n"+want.String()+"\n") {
		t.Errorf("the table of COMPATIBILITY.md should be\n%s", want.String())
	}
}
