package broker

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/cmd/troupe/config"
)

func TestMaintenanceAnswersProbesUntilItsFileIsRemoved(t *testing.T) {
	file := filepath.Join(t.TempDir(), "maintenance")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	logged, log := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		defer log.Close()
		ended <- awaitMaintenance(t.Context(), file, "127.0.0.1:0", slog.New(slog.NewJSONHandler(log, nil)))
	}()
	var event struct{ HTTP string }
	if err := json.NewDecoder(logged).Decode(&event); err != nil {
		t.Fatal(err, <-ended)
	}
	for path, want := range map[string]int{"/healthz": 200, "/readyz": 503, "/readyz?for=routing": 503, "/metrics": 503} {
		resp, err := http.Get("http://" + event.HTTP + path)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if resp.StatusCode != want || want == 503 && !strings.Contains(string(body), file) {
			t.Errorf("%s: %s: %s", path, resp.Status, body)
		}
	}
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", event.HTTP)
	if err != nil {
		t.Fatalf("the broker cannot have its port: %v", err)
	}
	listener.Close()
}

// A start on a restored snapshot, however brief, would come before `troupe cluster readmit`.
func TestMaintenanceNeverOpensTheDataDirectory(t *testing.T) {
	directory := t.TempDir()
	stopped, stop := context.WithCancel(t.Context())
	stop()
	for file, fails := range map[string]bool{directory: false, filepath.Join(os.DevNull, "unreadable"): true} {
		var c config.Effective
		c.Data.Directory, c.Maintenance.File, c.Log.Level = directory, file, "info"
		if err := Serve(stopped, &c, io.Discard); (err != nil) != fails {
			t.Errorf("with %s: %v", file, err)
		}
		if created, _ := os.ReadDir(directory); len(created) > 0 {
			t.Errorf("with %s, the broker has created %v", file, created)
		}
	}
}
