package launch

import "syscall"

// childAttributes makes the kernel kill a child if this process is killed.
func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
