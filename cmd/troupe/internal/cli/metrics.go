package cli

import (
	"fmt"
	"net"
	"net/http"
	"time"

	"troupe/cmd/troupe/terminal"
)

// ServeMetrics serves /metrics at the address in a long-running client command's --metrics flag.
func ServeMetrics(address string, metrics http.Handler) (stop func(), err error) {
	if _, _, err := net.SplitHostPort(address); err != nil {
		return nil, terminal.Usagef("invalid value %q for --metrics: must be HOST:PORT, such as 127.0.0.1:9650", address)
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("cannot serve metrics: %v", err)
	}
	routes := http.NewServeMux()
	routes.Handle("GET /metrics", metrics)
	server := &http.Server{Handler: routes, ReadTimeout: RequestTimeout, WriteTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }() // it ends with Close
	return func() { _ = server.Close() }, nil
}
