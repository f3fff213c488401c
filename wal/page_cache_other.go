//go:build !linux

package wal

import (
	"errors"
	"os"
)

// Only Linux has these controls of the page cache.

func writeRange(*os.File, int64, int64) error { return errors.ErrUnsupported }
func isCached(*os.File, []byte, int64) bool   { return true }
func disableReadahead(*os.File)               {}
func startRead(fileRange)                     {}
