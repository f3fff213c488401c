package main

import "syscall"

// childAttributes makes the kernel kill a child if the runner itself is killed.
func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
