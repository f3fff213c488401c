package rig

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"
)

// SaveProfiles records every broker's CPU and allocation profile for d, a whole number of seconds,
// while load runs. The files' names start with prefix.
func (c *Cluster) SaveProfiles(ctx context.Context, prefix string, d time.Duration, load func() error) error {
	routes := map[string]string{"cpu": "profile", "allocs": "allocs"}
	done := make(chan error)
	for i, address := range c.HTTP {
		for name, route := range routes {
			go func() {
				done <- Download(ctx, fmt.Sprintf("http://%s/debug/pprof/%s?seconds=%.0f", address, route, d.Seconds()),
					fmt.Sprintf("%s-%d.%s.pprof", prefix, i, name))
			}()
		}
	}
	err := load()
	for range len(c.HTTP) * len(routes) {
		err = errors.Join(err, <-done)
	}
	return err
}

// Download saves the body of a successful GET request in a file.
func Download(ctx context.Context, url, path string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s: %s", url, response.Status)
	}
	return os.WriteFile(path, body, 0o644)
}
