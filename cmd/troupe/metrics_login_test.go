package main

import (
	"bytes"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/tools/task"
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

func TestMonitoringNamesNothingHidden(t *testing.T) {
	testenv.Long(t)
	for setting, anonymous := range map[string]int{"auto": http.StatusUnauthorized, "off": http.StatusOK} {
		directory := t.TempDir()
		p := processAt(t, directory, "127.0.0.1:0", "--http", "127.0.0.1:0", "--set", "http.metrics_login="+setting)
		if p == nil {
			t.FailNow()
		}
		operator := " --broker " + p.Gateway + " --secret-file " + filepath.Join(directory, "data", "secret")
		for _, line := range []string{"topic create shown", "topic create merger", "produce shown", "produce merger",
			"consume shown --group merger-lawyers -n 1"} {
			must(t, "x\n", strings.Fields(line+operator)...)
		}
		await(t, p.Gateway, "all names in the metrics", func(*client.Client) (bool, error) {
			_, page := get(t, p.HTTP, "/metrics")
			return strings.Contains(page, `topic="merger"`) && strings.Contains(page, `group="merger-lawyers"`), nil
		})
		for _, line := range []string{"acl deny * describe topic:merger group:merger-lawyers", "acl allow prom describe cluster",
			"user create prom --new-password-file " + writePrivate(t, "password", []byte("open sesame"))} {
			expectExit(t, line+operator, cli.ExitOK)
		}
		if status, page := get(t, p.HTTP, "/metrics"); status != anonymous || strings.Contains(page, "merger") {
			t.Errorf("%s, without a login: status %d, or a denied name", setting, status)
		}
		page := restOf(t, openPage(t, http.DefaultClient, "http://"+p.HTTP+"/metrics", "*/*", "prom", "open sesame"))
		if !strings.Contains(page, `topic="shown"`) || strings.Contains(page, "merger") {
			t.Errorf("%s: the metrics lack the topic shown, or have a denied name:\n%.300s", setting, page)
		}
	}
}

func TestReadinessNamesPartitionsOnlyAfterALogin(t *testing.T) {
	testenv.Long(t)
	secret := writePrivate(t, "secret", []byte(must(t, "", "secret", "new")))
	members := cluster(t, 3, "--secret-file", secret, "--http", "127.0.0.1:0")
	awaitTopic(t, members[0].Gateway, "__catalog", "replicated", fullyInSync)
	expectExit(t, "user create ann --admin --new-password-file "+writePrivate(t, "password", []byte("open sesame"))+
		" --broker "+members[0].Gateway, cli.ExitOK)
	members[2].Kill()
	const probe = "/readyz?for=restart"
	for deadline := time.Now().Add(testTimeout); ; {
		page := restOf(t, openPage(t, http.DefaultClient, "http://"+members[0].HTTP+probe, "*/*", "ann", "open sesame"))
		_, public := get(t, members[0].HTTP, probe)
		if strings.Contains(public, "/0") {
			t.Fatalf("a partition is named without a login: %s", public)
		}
		if strings.Contains(page, "has a replica of __catalog/0") && strings.Contains(public, "has a replica of [name hidden]") {
			return
		}
		if time.Now().After(deadline) || task.Sleep(t.Context(), 50*time.Millisecond) != nil {
			t.Fatalf("with a login: %s\nwithout: %s", page, public)
		}
	}
}
