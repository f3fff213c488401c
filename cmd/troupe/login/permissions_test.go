//go:build unix

package login

import (
	"io/fs"
	"testing"
)

func TestOnlyAProvisionedFileMayBeReadByItsGroup(t *testing.T) {
	for mode, want := range map[fs.FileMode][2]bool{ // accepted as the user's own, and as provisioned
		0o600: {true, true}, 0o440: {false, true}, 0o640: {false, true}, 0o660: {}, 0o444: {}, 0o602: {},
	} {
		if got := [2]bool{modeRemedy("f", mode, false) == "", modeRemedy("f", mode, true) == ""}; got != want {
			t.Errorf("%v: got %v, want %v", mode, got, want)
		}
	}
}
