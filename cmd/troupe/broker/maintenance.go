package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"time"

	"troupe/gateway/tools/display"
)

const maintenancePoll = 250 * time.Millisecond

// awaitMaintenance waits until file does not exist, or ctx ends. Meanwhile the process passes the
// liveness probe at address and leaves the data directory alone, so that offline commands can run
// in its container.
func awaitMaintenance(ctx context.Context, file, address string, log *slog.Logger) error {
	if held, err := inMaintenance(file); !held {
		return err
	}
	reason := fmt.Sprintf("in maintenance: the broker starts when %s is removed", file)
	if address != "" {
		listener, err := net.Listen("tcp", address)
		if err != nil {
			return fmt.Errorf("cannot answer probes during maintenance: %v", err)
		}
		defer listener.Close() // the broker needs the port, even if Serve has not begun
		server := &http.Server{Handler: maintenanceProbes(reason), ReadTimeout: time.Minute, WriteTimeout: time.Minute}
		go func() { _ = server.Serve(listener) }() // it ends with Close
		defer server.Close()
		address = listener.Addr().String()
	}
	log.Warn(reason, "http", address)
	ticker := time.NewTicker(maintenancePoll)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		}
		if held, err := inMaintenance(file); !held {
			return err
		}
	}
}

// inMaintenance reports whether file exists. If that is unknown, the broker must not start.
func inMaintenance(file string) (bool, error) {
	switch _, err := os.Stat(file); {
	case file == "" || errors.Is(err, os.ErrNotExist):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("cannot check maintenance.file: %w", err)
	}
	return true, nil
}

func maintenanceProbes(reason string) http.Handler {
	routes := http.NewServeMux()
	routes.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	routes.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusServiceUnavailable)
		_ = display.WriteJSON(w, readiness{Reasons: []string{reason}, Problems: []string{}}) // the client may be gone
	})
	return routes
}
