//go:build !linux

package launch

import "syscall"

// Attributes returns those of a child, with or without its own process group.
func Attributes(ownGroup bool) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: ownGroup} }
