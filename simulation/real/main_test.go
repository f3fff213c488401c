package real

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// buildDirectory holds the broker's binary, or is "" until a test needs it.
var buildDirectory string

var givenBroker = flag.String("broker", "", "the troupe binary to test, instead of building one")

func TestMain(m *testing.M) {
	code := m.Run()
	if buildDirectory != "" {
		os.RemoveAll(buildDirectory)
	}
	os.Exit(code)
}

// brokerBinary returns the path of the troupe command, which it builds once for all tests.
func brokerBinary(t *testing.T) string {
	t.Helper()
	if *givenBroker != "" {
		return *givenBroker
	}
	if buildDirectory == "" {
		var err error
		if buildDirectory, err = os.MkdirTemp("", "troupe-build-"); err != nil {
			t.Fatal(err)
		}
	}
	binary := filepath.Join(buildDirectory, "troupe")
	if _, err := os.Stat(binary); err == nil {
		return binary
	}
	build := exec.Command("go", "build", "-ldflags=-s", "-o", binary, "troupe/cmd/troupe") // links faster without symbols
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return binary
}
