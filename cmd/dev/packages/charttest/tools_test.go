package charttest

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"troupe/simulation/testenv"
)

const (
	chart = "../helm"
	// required has the values without which the chart does not render.
	required = "--values=testdata/required.yaml"
)

// needs skips a test if a tool is missing.
func needs(t *testing.T, tools ...string) {
	t.Helper()
	testenv.Long(t)
	testenv.Need(t, tools...)
}

// program returns the path of the troupe binary, or skips the test.
func program(t *testing.T) string {
	t.Helper()
	path := os.Getenv("TROUPE_PROGRAM")
	if path == "" {
		testenv.Elsewhere(t, "check-packages")
	}
	path, err := filepath.Abs(path)
	check(t, err)
	return path
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// output runs a command and returns its standard output. An error includes all that it printed.
func output(command *exec.Cmd) (string, error) {
	var problems bytes.Buffer
	command.Stderr = &problems
	out, err := command.Output()
	if err != nil {
		err = fmt.Errorf("%w\n%s%s", err, out, &problems)
	}
	return string(out), err
}

// helm runs Helm without the user's settings, so that it knows no cluster but that in kubeconfig.
func helm(t *testing.T, kubeconfig string, args ...string) (string, error) {
	command := exec.CommandContext(t.Context(), "helm", args...)
	command.Env = []string{"HOME=" + t.TempDir(), "KUBECONFIG=" + kubeconfig}
	out, err := output(command)
	if err != nil {
		err = fmt.Errorf("helm %s: %w", strings.Join(args, " "), err)
	}
	return out, err
}

// template renders the chart as the release troupe in the namespace data.
func template(t *testing.T, flags ...string) (string, error) { return templateOf(t, chart, flags...) }

func templateOf(t *testing.T, directory string, flags ...string) (string, error) {
	args := []string{"template", "troupe", directory, "--namespace=data", "--kube-version=1.34.0", required}
	return helm(t, os.DevNull, append(args, flags...)...)
}
