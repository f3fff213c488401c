package main

import (
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/simulation/testenv"
)

// registryRequest sends a request with headers given as name and value, and returns the status and body.
func registryRequest(t *testing.T, method, url, body string, header ...string) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if len(header) > 0 && header[0] == "Host" {
		req.Host = header[1]
	} else if len(header) > 0 {
		req.Header.Set(header[0], header[1])
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text)
}

func TestRegistryListener(t *testing.T) {
	testenv.Long(t)
	p := processAt(t, t.TempDir(), "127.0.0.1:0", "--registry", "127.0.0.1:0", "--http", "127.0.0.1:0")
	url, schema := "http://"+p.Registry+"/subjects/s/versions", `{"schema":"\"int\""}`
	for _, header := range [][]string{{"Host", "rebound.example"}, {"Origin", "http://other.example"}} {
		if status, body := registryRequest(t, "POST", url, schema, header...); status != http.StatusForbidden {
			t.Errorf("with %v: got %d %s, want 403", header, status, body)
		}
	}
	if status, body := registryRequest(t, "POST", url, schema); status != http.StatusOK {
		t.Errorf("got %d %s, want 200", status, body)
	}
	const counted = `troupe_gateway_registry_requests_total{operation="POST /subjects/{subject}/versions",status="200"} 1`
	if _, metrics := registryRequest(t, "GET", "http://"+p.HTTP+"/metrics", ""); !strings.Contains(metrics, counted) {
		t.Errorf("the metrics lack %s", counted)
	}

	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	got := troupe(t, "", "serve", "--data", t.TempDir(), "--gateway", "127.0.0.1:0", "--registry", taken.Addr().String())
	if got.code != cli.ExitFailed || !strings.Contains(got.problems, "--registry "+taken.Addr().String()+" is taken") {
		t.Errorf("with a chosen port that is taken: %+v", got)
	}
}
