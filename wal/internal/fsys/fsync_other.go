//go:build !linux

package fsys

import "os"

// confirmCommit returns nil: only Linux has ext4.
func confirmCommit(*os.File) error { return nil }
