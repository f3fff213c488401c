package main

import (
	"io"
	"strings"
	"testing"

	"troupe/simulation/real"
	"troupe/simulation/testenv"
)

func TestPowerCutsUsage(t *testing.T) {
	for _, line := range []string{
		"--power-cuts 0", "--file-system xfs", "--power-cuts 1 --file-system zfs", "--power-cuts 1 --nodes 2",
		"--power-cuts 1 --real 1", "--power-cuts 1 --queues always",
	} {
		if code := run(strings.Fields(line), io.Discard, io.Discard); code != exitUsage {
			t.Errorf("%s: exit code %d", line, code)
		}
	}
}

func TestPowerCutsUnavailable(t *testing.T) {
	for _, test := range []struct {
		missing      bool
		strict, want string // no output means an error
	}{
		{false, "1", testenv.UnsupportedPrefix + "torture-devices: why\n"},
		{true, "", "skipped    power cuts: why\n"},
		{true, "1", ""},
	} {
		t.Setenv(testenv.StrictVariable, test.strict)
		var out strings.Builder
		err := reportUnavailable(&out, &real.UnavailableError{Reason: "why", Missing: test.missing})
		if out.String() != test.want || (err != nil) != (test.want == "") {
			t.Errorf("%+v: printed %q, returned %v", test, &out, err)
		}
	}
}
