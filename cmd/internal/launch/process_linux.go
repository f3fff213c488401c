package launch

import "syscall"

// Attributes returns those of a child that the kernel kills if this process dies. With ownGroup, a
// terminal's interrupt reaches only this process, which can then stop the child gracefully.
func Attributes(ownGroup bool) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: ownGroup, Pdeathsig: syscall.SIGKILL}
}
