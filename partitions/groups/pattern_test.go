package groups

import (
	"errors"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

func TestPatternMemoryIsBounded(t *testing.T) {
	for pattern, valid := range map[string]bool{
		`orders-[a-z0-9._-]{1,249}|(?i)\pL+`:         true,
		strings.Repeat("topic-1|", 500) + "a":        true,
		`(?:abcdefg){1000}`:                          true,
		`^\pL{150}$`:                                 true,
		"(":                                          false,
		strings.Repeat("a", maxPatternBytes+1):       false,
		"(?:" + strings.Repeat("a", 900) + "){1000}": false,
		"(?:(?:abcdefghij){0,30}){33,}":              false,
		strings.Repeat(`\pL`, maxPatternBytes/3):     false,
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := CheckPattern(pattern)
		if err == nil {
			regexp.MustCompile(pattern).MatchString("orders-1")
		}
		runtime.ReadMemStats(&after)
		if (err == nil) != valid || err != nil && !errors.Is(err, ErrInvalidRequest) {
			t.Errorf("%.40s: got error %v, want valid=%t", pattern, err, valid)
		}
		const slack = 1 << 20 // for the error, and for other tests' goroutines
		if used := int(after.TotalAlloc - before.TotalAlloc); used > PatternMemory(pattern)+slack {
			t.Errorf("%.40s: allocated %d bytes, want at most %d", pattern, used, PatternMemory(pattern))
		}
	}
}
