package main

import (
	"bufio"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/simulation/testenv"
)

// TestSecretRotates rotates the secret while the brokers serve. Every secret in use logs in as the
// operator at any broker.
func TestSecretRotates(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	file, trusted := filepath.Join(t.TempDir(), "secret"), filepath.Join(t.TempDir(), "authorities")
	old, fresh := must(t, "", "secret", "new"), must(t, "", "secret", "new")
	give := func(secrets string) {
		if err := os.WriteFile(file, []byte(secrets), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	give(old)
	members := cluster(t, 2, "--secret-file", file)
	must(t, "", "topic", "create", "pets", "--replicas", "1", "--broker", members[0].Gateway)
	give("too short")
	for _, m := range members {
		m.awaitLog(t, 1, "cannot reload the cluster secret or peer certificates; keeping")
	}
	alone := map[string]string{old: filepath.Join(t.TempDir(), "old"), fresh: filepath.Join(t.TempDir(), "young")}
	for secret, name := range alone {
		if err := os.WriteFile(name, []byte(secret), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	authorities := filepath.Join(t.TempDir(), "authorities")
	for i, secrets := range []string{old + fresh, fresh + old, fresh} {
		give(secrets)
		if i == 0 {
			if err := os.WriteFile(authorities, []byte(must(t, "", "cert", "authority", "--secret-file", file)), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for _, m := range members {
			m.awaitLog(t, i+1, "cluster credentials reloaded")
			for secret, name := range alone {
				r := troupe(t, "", "user", "list", "--broker", m.Gateway, "--secret-file", name, "--authority", authorities)
				if (r.code == cli.ExitOK) != strings.Contains(secrets, secret) {
					t.Errorf("change %d, with %s: exit %d, %s", i+1, filepath.Base(name), r.code, r.problems)
				}
			}
		}
		if i == 0 { // these CA certificates stay valid for all later steps
			if err := os.WriteFile(trusted, []byte(must(t, "", "cert", "authority", "--secret-file", file)), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for _, m := range members {
			must(t, "", "topic", "describe", "pets", "--authority", trusted, "--broker", m.Gateway)
		}
	}
	for n, m := range members { // creates the first administrator, and again after the last one is deleted
		must(t, "", "user", "create", "ann", "--admin", "--broker", m.Gateway, "--secret-file", file)
		must(t, "", "user", "delete", "ann", "--broker", members[(n+1)%len(members)].Gateway, "--secret-file", file)
	}
	must(t, "cat\n", "produce", "pets", "--broker", members[1].Gateway, "--secret-file", file)
	if got := must(t, "", "consume", "pets", "--until", "end", "--broker", members[0].Gateway, "--secret-file", file); got != "cat\n" {
		t.Errorf("%q", got)
	}

	foreignFile := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(foreignFile, []byte(old), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	from, to := io.Pipe()
	go func() {
		defer to.Close()
		execute(ctx, []string{"serve", "--data", t.TempDir(), "--gateway", "127.0.0.1:0", "--join", members[0].Gossip, "--secret-file", foreignFile,
			"--peer", "127.0.0.1:0", "--gossip", "127.0.0.1:0"}, strings.NewReader(""), io.Discard, to)
	}()
	lines := bufio.NewScanner(from)
	awaitLine := func(text string) (line string) {
		for lines.Scan() {
			if strings.Contains(lines.Text(), text) {
				return lines.Text()
			}
		}
		t.Errorf("a broker with an old secret has not said %q", text)
		return ""
	}
	if line := awaitLine("waiting for a cluster"); !strings.Contains(line, "different cluster secret") {
		t.Error(line)
	}
	if err := os.WriteFile(foreignFile, []byte(fresh), 0o600); err != nil { // the operator corrects the mistake
		t.Fatal(err)
	}
	awaitLine(terminal.ReadyMessage)
	cancel()
	for lines.Scan() { // until it has stopped
	}
}
