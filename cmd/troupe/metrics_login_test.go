package main

import (
	"bytes"
	"io"
	"net/http"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/simulation/testenv"
)

// TestMetricsLogin also covers a password file with a trailing space.
func TestMetricsLogin(t *testing.T) {
	testenv.Long(t)
	ready, _ := serving(t, "--insecure", "--set", "http.metrics_login=true")
	at := " --broker " + ready.Gateway
	scrape := func(password string, status int, part string) {
		t.Helper()
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+ready.HTTP+"/metrics", nil)
		req.SetBasicAuth("prom", password)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if body, _ := io.ReadAll(resp.Body); resp.StatusCode != status || !bytes.Contains(body, []byte(part)) {
			t.Errorf("got %d %.200s, want %d and %q", resp.StatusCode, body, status, part)
		}
	}
	for path, want := range map[string]int{"/metrics": http.StatusUnauthorized, "/healthz": http.StatusOK, "/readyz": http.StatusOK} {
		if got, _ := get(t, ready.HTTP, path); got != want {
			t.Errorf("%s without a login: got %d, want %d", path, got, want)
		}
	}
	password := writePrivate(t, "password", []byte("open sesame \n"))
	expectExit(t, "user create prom --new-password-file "+password+at, cli.ExitOK, "spaces around the password")
	expectExit(t, "topic list --user prom --password-file "+password+at, cli.ExitOK)
	scrape("open sesame", http.StatusForbidden, "`troupe acl allow prom describe cluster`")
	expectExit(t, "acl allow prom describe cluster"+at, cli.ExitOK)
	scrape("open sesame", http.StatusOK, "troupe_")
	expectExit(t, "user password prom"+at, cli.ExitOK)
	scrape("open sesame", http.StatusUnauthorized, "invalid user name or password")
	expectExit(t, "topic list --user prom --password-file "+password+at, cli.ExitFailed, "spaces around the password")
}
