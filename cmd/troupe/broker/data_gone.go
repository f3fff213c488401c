package broker

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// dataGone tells that the data directory that was opened is no longer at its path: it was deleted, moved or unmounted. Open files go on to take what
// is written, and lose it when the process ends, so a broker that went on would acknowledge what it cannot keep. Other errors are a disk's, which
// its logs meet, too.
func dataGone(path string, opened os.FileInfo) error {
	now, err := os.Stat(path)
	if err == nil && os.SameFile(now, opened) || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return fmt.Errorf("data directory %s was deleted, moved or unmounted, so the broker is stopping: writes are no "+
		"longer durable. Put the directory back and restart. If it is lost, restart with an empty directory, and add "+
		"--join if the cluster has other brokers", path)
}
