package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/wal/directory"
)

// initFounder runs troupe init if a broker with these arguments needs it.
func initFounder(t *testing.T, data string, arguments []string) {
	t.Helper()
	if i := slices.Index(arguments, "--data"); i >= 0 {
		data = arguments[i+1]
	}
	secured := slices.ContainsFunc(arguments, compiled(`^--secret-file|^cluster\.certificate_file=`).MatchString)
	if initialized, _ := directory.Initialized(data); secured && !initialized && !slices.Contains(arguments, "--join") {
		if r := troupe(t, "", "init", data); r.code != cli.ExitOK {
			t.Errorf("troupe init: %+v", r)
		}
	}
}

func TestSecuredBrokerRefusesAnEmptyDisk(t *testing.T) {
	t.Parallel()
	secret, data := filepath.Join(t.TempDir(), "secret"), filepath.Join(t.TempDir(), "data")
	if err := os.WriteFile(secret, []byte(must(t, "", "secret", "new")), 0o600); err != nil {
		t.Fatal(err)
	}
	arguments := []string{"--data", data, "--secret-file", secret, "--peer", "127.0.0.1:0", "--gossip", "127.0.0.1:0"}
	r := troupe(t, "", append([]string{"serve", "--gateway", "127.0.0.1:0"}, arguments...)...)
	if r.code != cli.ExitFailed || !strings.Contains(r.problems, "troupe init "+data) {
		t.Errorf("serve on a missing directory: %+v", r)
	}
	if _, err := os.Stat(data); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the refused start created the directory: %v", err)
	}
	node := must(t, "", "init", data)
	if ready, _ := serving(t, arguments...); ready.Node == "" || !strings.Contains(node, ready.Node) {
		t.Errorf("init printed %q, but the broker is %q", node, ready.Node)
	}
}
