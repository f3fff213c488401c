package wal

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// keepOwner gives a file or directory that was just made the mode of the file that it is to replace. One that root has made gets its
// owner, too, or else that of the directory around it: the broker's own user could not open what a repair by root leaves.
//
// Not every file system has owners, and not every root may give files away. That is no error: checkAccess tells whom it concerns.
func keepOwner(path string) error {
	made, err := os.Lstat(path)
	if err != nil {
		return err
	}
	owner := made
	if old, err := os.Lstat(strings.TrimSuffix(path, newSuffix)); err == nil {
		if owner = old; old.Mode() != made.Mode() {
			if err := os.Chmod(path, old.Mode().Perm()); err != nil {
				return err
			}
		}
	}
	if os.Geteuid() != 0 {
		return nil
	}
	if uid, _ := ownerOf(owner); uid == 0 {
		if owner, err = os.Stat(filepath.Dir(path)); err != nil {
			return err
		}
	}
	uid, gid := ownerOf(owner)
	if has, of := ownerOf(made); has == uid && of == gid {
		return nil
	}
	if err := os.Lchown(path, uid, gid); !errors.Is(err, os.ErrPermission) {
		return err
	}
	return nil
}

// ownerOf returns the ids of a file's user and group.
func ownerOf(info os.FileInfo) (uid, gid int) {
	s := info.Sys().(*syscall.Stat_t)
	return int(s.Uid), int(s.Gid)
}

// checkAccess returns ErrOwner for the first file of a data directory that this process may not use: its log could never be opened.
// What is not Troupe's is not looked at, nor what only a repair has kept.
func checkAccess(data string) error {
	for _, name := range []string{"", lockName, identityName, registerName, replicasName} {
		if err := mayUse(data, name, true); err != nil {
			return err
		}
	}
	entries, err := os.ReadDir(filepath.Join(data, replicasName))
	if err != nil {
		return nil // there is none yet, or whoever opens it tells
	}
	for _, e := range entries {
		if _, _, ok := parseReplicaName(e.Name()); !ok {
			continue
		}
		replica := filepath.Join(replicasName, e.Name())
		if err := mayUse(data, replica, true); err != nil {
			return err
		}
		names, err := namesIn(filepath.Join(data, replica))
		if err != nil {
			continue
		}
		written := []string{hardStateName} // the others are read, and replaced
		if firsts := segmentNames(names); len(firsts) > 0 {
			written = append(written, segmentName(firsts[len(firsts)-1]))
		}
		for _, name := range names {
			if err := mayUse(data, filepath.Join(replica, name), slices.Contains(written, name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// mayUse returns ErrOwner, with the file's owner and the next step, if this process may not read a file, or not write to it.
func mayUse(data, name string, write bool) error {
	path, mode := filepath.Join(data, name), uint32(unix.R_OK)
	if write {
		mode |= unix.W_OK
	}
	if err := unix.Access(path, mode); !errors.Is(err, unix.EACCES) {
		return nil
	}
	info, err := os.Lstat(path)
	if err != nil {
		return nil // it lies behind a directory that is closed to us
	}
	uid, _ := ownerOf(info)
	owner, own := userName(uid), userName(os.Geteuid())
	step := fmt.Sprintf("run `chown -R %s %s` as root", own, data)
	if owner == own {
		step = fmt.Sprintf("run `chmod -R u+rwX %s`", data)
	}
	return fmt.Errorf("%w: %s is owned by %s with mode %v, so %s cannot use it; %s",
		ErrOwner, path, owner, info.Mode(), own, step)
}

// userName names a user for people.
func userName(uid int) string {
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return strconv.Itoa(uid)
}
