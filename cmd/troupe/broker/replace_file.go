package broker

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"troupe/wal"
)

// replaceFile replaces a file atomically and durably.
func replaceFile(name string, text []byte, mode fs.FileMode) error {
	next, err := os.OpenFile(name+".next", os.O_CREATE|os.O_TRUNC|os.O_WRONLY, mode)
	if err != nil {
		return err
	}
	_, err = next.Write(text)
	if err := errors.Join(err, wal.Fsync(next), next.Close()); err != nil {
		return err
	}
	if err := os.Rename(next.Name(), name); err != nil {
		return err
	}
	directory, err := os.Open(filepath.Dir(name))
	if err != nil {
		return err
	}
	return errors.Join(wal.Fsync(directory), directory.Close())
}
