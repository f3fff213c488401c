package main

import (
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
)

func TestConfigRack(t *testing.T) {
	const token = "the-service-account-token"
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch node := strings.TrimPrefix(r.URL.Path, "/api/v1/nodes/"); {
		case r.Header.Get("Authorization") != "Bearer "+token:
			w.WriteHeader(http.StatusUnauthorized)
		case node == "worker":
			fmt.Fprint(w, `{"metadata": {"labels": {"topology.kubernetes.io/zone": "null", "row": "007"}}}`)
		case node == "forbidden":
			http.Error(w, `{"message": "cannot get nodes"}`, http.StatusForbidden)
		case node == "moved":
			http.Redirect(w, r, "worker", http.StatusFound)
		default:
			fmt.Fprint(w, "<html>")
		}
	}))
	defer server.Close()
	host, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	t.Setenv("KUBERNETES_SERVICE_HOST", host)
	t.Setenv("KUBERNETES_SERVICE_PORT", port)
	account := t.TempDir()
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := errors.Join(os.WriteFile(filepath.Join(account, "token"), []byte(token+"\n"), 0o600),
		os.WriteFile(filepath.Join(account, "ca.crt"), authority, 0o600)); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "rack.yaml")
	rack := func(flags string) result {
		return troupe(t, "", append([]string{"config", "rack", file, "--service-account", account}, strings.Fields(flags)...)...)
	}

	for flags, want := range map[string]string{
		"":                           "--node and --service-account are required",
		"--node worker --label cage": "node worker has no label cage",
		"--node forbidden":           "403 Forbidden: cannot get nodes; give the service account permission",
		"--node moved":               "302 Found",
		"--node other":               "invalid response",
	} {
		got := rack(flags)
		if got.code == cli.ExitOK || !strings.Contains(got.problems, want) || strings.Contains(got.problems, token) {
			t.Errorf("%s: exit %d, %q; want %q", flags, got.code, got.problems, want)
		}
		if _, err := os.Stat(file); err == nil {
			t.Fatalf("%s failed, but wrote the file", flags)
		}
	}
	// YAML would not read these values as text without quotes.
	for flags, want := range map[string]string{"--node worker": "null", "--node worker --label row": "007"} {
		if got := rack(flags); got.code != cli.ExitOK {
			t.Fatalf("%s: exit %d, %s", flags, got.code, got.problems)
		}
		_, shown, _ := strings.Cut(must(t, "", "config", "show", "--config", file), "\ncluster.rack ")
		if got := strings.Fields(shown)[0]; got != want {
			t.Errorf("%s: the rack is %s, want %s", flags, got, want)
		}
	}
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	if got := rack("--node worker"); got.code != cli.ExitUsage || !strings.Contains(got.problems, "run this in a pod") {
		t.Errorf("outside a pod: exit %d, %s", got.code, got.problems)
	}
}
