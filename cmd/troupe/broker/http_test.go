package broker

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"troupe/cmd/troupe/metrics"
	"troupe/gateway/console"
)

// TestNotReady checks readiness before the data is open, and during shutdown.
func TestNotReady(t *testing.T) {
	s := &httpServer{metrics: metrics.New("test", 1)}
	for _, reason := range []string{"the broker is opening its data directory", "the broker is stopping"} {
		s.wait(reason)
		w := httptest.NewRecorder()
		s.routes(false, console.Options{Log: slog.New(slog.DiscardHandler)}).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/readyz", nil))
		var r readiness
		if err := json.Unmarshal(w.Body.Bytes(), &r); err != nil {
			t.Fatal(err)
		}
		if w.Code != http.StatusServiceUnavailable || r.Ready || len(r.Reasons) != 1 || r.Reasons[0] != reason {
			t.Errorf("%d %s", w.Code, w.Body)
		}
	}
}

// TestClusterBeforeTheData requests /cluster before the data is open.
func TestClusterBeforeTheData(t *testing.T) {
	w := httptest.NewRecorder()
	new(httpServer).noCluster(w, nil)
	if w.Code != http.StatusServiceUnavailable {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// TestWhoIsServedWhat sends the requests of programs, of browsers, and of a page after DNS
// rebinding.
func TestWhoIsServedWhat(t *testing.T) {
	s := &httpServer{metrics: metrics.New("test", 1)}
	routes := s.routes(false, console.Options{Hosts: []string{"queue.example"}, Local: true, Log: slog.New(slog.DiscardHandler)})
	for _, c := range []struct {
		host, path, accept string
		status             int
		want               string // part of the response
	}{
		{"127.0.0.1", "/", "*/*", 200, "/metrics  Prometheus metrics"},
		{"127.0.0.1", "/", "text/html,*/*", 503, "<!doctype html>"},
		{"queue.example:9645", "/topics", "text/html", 503, "loading its data"},
		{"evil.example", "/topics", "text/html", 403, "gateway.names"},
		{"evil.example", "/cluster", "*/*", 403, "gateway.names"},
		{"127.0.0.1", "/cluster", "*/*", 503, openingData},
		{"evil.example", "/metrics", "*/*", 503, "until the broker has loaded the catalog"},
		{"evil.example", "/healthz", "*/*", 200, "alive"},
		{"evil.example", "/readyz", "*/*", 200, "ready"},
	} {
		r, w := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+c.host+c.path, nil), httptest.NewRecorder()
		r.Header.Set("Accept", c.accept)
		routes.ServeHTTP(w, r)
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s%s: %d, want %d with %q\n%s", c.host, c.path, w.Code, c.status, c.want, w.Body)
		}
	}
}
