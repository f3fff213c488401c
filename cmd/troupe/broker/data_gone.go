package broker

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// dataGone returns an error if the opened data directory is no longer at its path because it was
// deleted, moved or unmounted. Open files still accept writes but lose them when the process exits,
// so a broker that kept running would acknowledge writes that are not durable. Other errors are
// ignored here: they are disk errors, which the logs also hit.
func dataGone(path string, opened os.FileInfo) error {
	now, err := os.Stat(path)
	if err == nil && os.SameFile(now, opened) || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return fmt.Errorf("data directory %s was deleted, moved or unmounted, so the broker is stopping: writes are no "+
		"longer durable. Put the directory back and restart. If it is lost, restart with an empty directory, and add "+
		"--join if the cluster has other brokers", path)
}
