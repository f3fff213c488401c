//go:build !linux

package device

import (
	"errors"
	"os"
)

// Only Linux has these controls of the page cache.

// WriteRange returns errors.ErrUnsupported.
func WriteRange(*os.File, int64, int64) error { return errors.ErrUnsupported }

func isCached(*os.File, []byte, int64) bool { return true }
func disableReadahead(*os.File)             {}

// ReadOnce does nothing.
func ReadOnce(*os.File) (done func()) { return func() {} }

// StartRead does nothing.
func StartRead(FileRange) {}
