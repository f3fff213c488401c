package registry

import (
	"regexp"
	"runtime"
	"strings"
	"testing"
)

func TestRuleNamesAreCheckedInLittleMemory(t *testing.T) {
	for name, want := range map[string]bool{
		strings.Repeat("ä", 256): true, strings.Repeat("a", 257): false, "_a-1": true, "1a": false, "": false,
	} {
		if validRuleName(name) != want {
			t.Errorf("%.10q of %d bytes: want %t", name, len(name), want)
		}
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	regexp.MustCompile(ruleNamePattern.String())
	runtime.ReadMemStats(&after)
	if n := after.TotalAlloc - before.TotalAlloc; n > 2<<20 {
		t.Errorf("the pattern takes %d bytes", n)
	}
}
