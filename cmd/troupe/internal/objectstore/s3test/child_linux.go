package s3test

import "syscall"

// childAttributes makes the server die with this process, and shields it from a terminal's interrupt.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
