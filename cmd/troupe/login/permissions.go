//go:build unix

package login

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// permissionRemedy returns how to make a file with credentials private enough, or "" if it is.
func permissionRemedy(name string, info fs.FileInfo) string {
	const writable = 2 // W_OK
	stat, ok := info.Sys().(*syscall.Stat_t)
	fromRoot := ok && stat.Uid == 0 && os.Geteuid() != 0
	return modeRemedy(name, info.Mode(), fromRoot || errors.Is(syscall.Access(name, writable), syscall.EROFS))
}

// modeRemedy implements permissionRemedy. A provisioned file is one that root provides to this user, or
// that is on a read-only mount. Its group may read it, which is how Kubernetes shares a Secret.
func modeRemedy(name string, mode fs.FileMode, provisioned bool) string {
	switch {
	case provisioned && mode&0o037 != 0:
		return "give it mode 0440 and a group of this user (in Kubernetes, set the volume's defaultMode and the " +
			"pod's fsGroup)"
	case !provisioned && mode&0o077 != 0:
		return "run `chmod 600 " + name + "`"
	}
	return ""
}
