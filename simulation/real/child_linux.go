package real

import "syscall"

// childAttributes makes a child process die with this one, however it exits, and shields it from a
// terminal's interrupt.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// mountMemory mounts a tmpfs on a directory.
func mountMemory(path, size string) error {
	return syscall.Mount("tmpfs", path, "tmpfs", 0, "size="+size)
}

func unmountMemory(path string) error { return syscall.Unmount(path, syscall.MNT_DETACH) }
