//go:build !linux

package s3test

import "syscall"

// childAttributes shields the server from a terminal's interrupt.
func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
