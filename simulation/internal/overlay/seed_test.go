package overlay

import (
	"strings"
	"testing"
)

func TestAnotherVersionIsRefused(t *testing.T) {
	for _, edited := range []uint64{0, version} {
		if err := checkVersion(edited); err != nil {
			t.Error(err)
		}
	}
	if err := checkVersion(version + 1); err == nil || !strings.Contains(err.Error(), "troupe-sim init") {
		t.Errorf("the error is %v; want one with the remedy", err)
	}
}
