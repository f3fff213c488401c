package catalog

import (
	"errors"
	"testing"
)

func TestCapitalMIsRefusedButReplays(t *testing.T) {
	for _, value := range []string{"6M", "6 M "} {
		given := map[string]string{RetentionMillis: value}
		if _, err := canonical(given, NewestLevel); !errors.Is(err, ErrInvalidSetting) {
			t.Errorf("%q: %v", value, err)
		}
		if got, err := canonical(given, SafeDefaults-1); err != nil || got[RetentionMillis] != "360000" {
			t.Errorf("%q in an old entry: %v, %v", value, got, err)
		}
	}
}
