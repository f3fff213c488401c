package released

import (
	"errors"
	"os/exec"
	"strings"
	"testing"

	"troupe/simulation/testenv"
)

// TestProgram builds the released brokers and checks their versions.
func TestProgram(t *testing.T) {
	testenv.Long(t)
	for _, release := range []Release{Oldest, Last} {
		program, err := release.Program(t.Context())
		if errors.Is(err, ErrAbsent) {
			testenv.Missing(t, "%v", err)
		}
		if err != nil {
			t.Fatal(err)
		}
		output, err := exec.Command(program, "version").CombinedOutput()
		if err != nil || !strings.HasPrefix(string(output), "troupe ") {
			t.Errorf("%v\n%s", err, output)
		}
	}
}

// TestAbsent requests the program outside a repository.
func TestAbsent(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := Oldest.Extract(t.Context(), "source"); !errors.Is(err, ErrAbsent) {
		t.Error(err)
	}
}
