//go:build !linux

package seaweed

import "syscall"

// childAttributes shields the server from a terminal's interrupt.
func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
