package main

import (
	"bytes"
	"encoding/hex"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestLeaksAreFound plants leaks: it types every secret of a broker and its users where an error
// will repeat it.
func TestLeaksAreFound(t *testing.T) {
	kept, chosen := t.TempDir(), filepath.Join(t.TempDir(), "chosen")
	t.Setenv(keptIn, kept)
	if err := os.WriteFile(chosen, []byte("correct horse\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	b := startBroker(t)
	operator := []string{"--broker", b.Gateway, "--secret-file", filepath.Join(b.Data, "secret")}
	for _, line := range []string{"ann --admin", "ben --new-password-file " + chosen, "eve --save " + filepath.Join(t.TempDir(), "saved")} {
		must(t, "", slices.Concat([]string{"user", "create"}, strings.Fields(line), operator)...)
	}
	b.Kill()
	learnKeys(b.Data)
	if err := leaked(kept); err != nil {
		t.Errorf("before anything is planted: %v", err)
	}

	known := map[string][]byte{} // the recorded form of each secret
	names, _ := filepath.Glob(filepath.Join(kept, keptSecret+"*"))
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		what, _, _ := bytes.Cut(text, []byte("\n"))
		known[string(what)] = text
	}
	all := strings.Join(slices.Sorted(maps.Keys(known)), "\n")
	for _, what := range []string{"stored key of user ann", "server key of user ben", "user create ann", "chosen", "saved", "cluster's secret", "operator's password", "key of gossip"} {
		if !strings.Contains(all, what) {
			t.Errorf("%s: not known; known are\n%s", what, all)
		}
	}
	for what, text := range known {
		secret := string(text[len(what)+1:])
		for how, plant := range map[string]func(){
			"a command": func() { troupe(t, "", "topic", "create", secret+"!") },
			"a broker": func() {
				_ = exec.CommandContext(t.Context(), os.Args[0], "serve", "--data", t.TempDir(), "--gateway", hex.EncodeToString([]byte(secret))).Run()
			},
		} {
			kept := t.TempDir()
			t.Setenv(keptIn, kept)
			if err := os.WriteFile(filepath.Join(kept, keptSecret), text, 0o600); err != nil {
				t.Fatal(err)
			}
			plant()
			if leaked(kept) == nil {
				t.Errorf("%s: nobody sees that %s prints it", what, how)
			}
		}
	}
}

// TestEverythingIsKept checks that tests run commands through execute, which records their output.
func TestEverythingIsKept(t *testing.T) {
	names, err := filepath.Glob("*_test.go")
	if err != nil {
		t.Fatal(err)
	}
	runs := regexp.MustCompile(`(?m)^.*[^.\w]run\((ctx,|context\.|t\.Context).*$`)
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if line := runs.Find(text); line != nil && name != "secrets_kept_test.go" {
			t.Errorf("%s: nobody looks for secrets in what this prints; call execute instead of run:\n%s", name, line)
		}
	}
}
