//go:build !linux

package real

import (
	"errors"
	"syscall"
)

// childAttributes shields a child process from a terminal's interrupt.
func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// mountMemory is supported only on Linux.
func mountMemory(string, string) error { return errors.ErrUnsupported }

func unmountMemory(string) error { return errors.ErrUnsupported }
