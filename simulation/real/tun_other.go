//go:build !linux

package real

import (
	"errors"
	"os"
)

// openTUN is supported only on Linux.
func openTUN(string) (*os.File, error) { return nil, errors.ErrUnsupported }
