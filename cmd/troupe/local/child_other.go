//go:build !linux

package local

import "syscall"

// ChildAttributes returns the attributes for a child broker. It gets its own process group, so that
// Ctrl-C reaches only this process, which then stops its brokers gracefully.
func ChildAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
