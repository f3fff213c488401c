package released

import (
	"errors"
	"os/exec"
	"strings"
	"testing"
)

// TestProgram builds the released brokers and checks their versions.
func TestProgram(t *testing.T) {
	if testing.Short() {
		t.Skip("it may have to build the broker")
	}
	for _, release := range []Release{Oldest, Last} {
		program, err := release.Program(t.Context())
		if errors.Is(err, ErrAbsent) {
			t.Skip(err)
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
