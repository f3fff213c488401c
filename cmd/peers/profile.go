package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"
)

// saveProfiles records every broker's CPU and allocation profile for d, a whole number of seconds,
// while load runs. The files' names start with prefix.
func (c *cluster) saveProfiles(ctx context.Context, prefix string, d time.Duration, load func() error) error {
	routes := map[string]string{"cpu": "profile", "allocs": "allocs"}
	done := make(chan error)
	for i, address := range c.http {
		for name, route := range routes {
			go func() {
				done <- download(ctx, fmt.Sprintf("http://%s/debug/pprof/%s?seconds=%.0f", address, route, d.Seconds()),
					fmt.Sprintf("%s-%d.%s.pprof", prefix, i, name))
			}()
		}
	}
	err := load()
	for range len(c.http) * len(routes) {
		err = errors.Join(err, <-done)
	}
	return err
}

func download(ctx context.Context, url, path string) error {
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
