package serve

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"troupe/gateway/tools/task"
)

const (
	advertiseFileFlag = "kafka-advertise-file"
	advertiseFileWait = time.Minute
)

// awaitAddress returns the text of a file once it has any. A container's random host port is known only
// after the container has started, so a test copies it in.
func awaitAddress(ctx context.Context, file string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, advertiseFileWait)
	defer cancel()
	for {
		text, err := os.ReadFile(file)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return "", fmt.Errorf("--%s: %w", advertiseFileFlag, err)
		}
		if address := strings.TrimSpace(string(text)); address != "" {
			return address, nil
		}
		if task.Sleep(ctx, 20*time.Millisecond) != nil {
			return "", fmt.Errorf("--%s %s is missing or empty; write HOST:PORT to it within %v of the start",
				advertiseFileFlag, file, advertiseFileWait)
		}
	}
}
