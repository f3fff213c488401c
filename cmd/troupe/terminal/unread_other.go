//go:build !linux

package terminal

import "syscall"

// onceUnread does nothing on this platform. The next write detects a closed pipe.
func onceUnread(syscall.Conn, func()) (stop func()) { return func() {} }
