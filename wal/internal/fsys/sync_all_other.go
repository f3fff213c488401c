//go:build !linux

package fsys

import (
	"errors"
	"os"
)

// trustsSyncfs returns false: only Linux has syncfs.
func trustsSyncfs(*os.File) bool { return false }

func syncFileSystem(*os.File) error { return errors.ErrUnsupported }

func syncData(f *os.File) error { return f.Sync() }
