package terminal

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// Typed reports whether a person typed this command and can answer it. An interactive shell makes
// each command the leader of the terminal's foreground process group. The commands of a script or a
// Makefile have the same terminal, but stay in their parent's group.
func (s *Session) Typed() bool {
	return s.Output != "json" && leadsForeground(s.In) && leadsForeground(s.Out)
}

// leadsForeground reports whether stream is a terminal whose foreground process group this process leads.
func leadsForeground(stream any) (leads bool) {
	file, ok := stream.(syscall.Conn)
	if !ok {
		return false
	}
	if raw, err := file.SyscallConn(); err == nil {
		_ = raw.Control(func(descriptor uintptr) {
			group, err := unix.IoctlGetInt(int(descriptor), unix.TIOCGPGRP)
			leads = err == nil && group == os.Getpid()
		})
	}
	return leads
}
