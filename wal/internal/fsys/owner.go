package fsys

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"unicode"

	"golang.org/x/sys/unix"

	"troupe/wal/internal/format"
)

// KeepOwner gives a newly created file or directory the mode of the one that it will replace. If
// the process is root, it also gives it that file's owner, or else the parent directory's.
// Otherwise a repair run as root would leave files that the broker's user cannot open.
//
// Some file systems have no owners, and root is not always allowed to chown. That is not an error:
// CheckAccess reports it to the affected user.
func KeepOwner(path string) error {
	created, err := os.Lstat(path)
	if err != nil {
		return err
	}
	owner := created
	if old, err := os.Lstat(strings.TrimSuffix(path, NewSuffix)); err == nil {
		owner = old
		if old.Mode() != created.Mode() {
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
	if createdUID, createdGID := ownerOf(created); createdUID == uid && createdGID == gid {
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

// CheckAccess returns ErrOwner for the first file of a data directory that this process cannot
// access, since its log could never be opened. It ignores foreign files, and those that a repair
// has set aside. Of a log's numbered files, it checks only the newest of each kind.
func CheckAccess(data string) error {
	for _, name := range []string{"", format.LockName, format.IdentityName, format.RegisterName, format.ReplicasName} {
		if err := mayUse(data, name, true); err != nil {
			return err
		}
	}
	entries, err := os.ReadDir(filepath.Join(data, format.ReplicasName))
	if err != nil {
		return nil // it does not exist yet, or opening it will report the error
	}
	for _, e := range entries {
		if _, _, ok := format.ParseReplicaName(e.Name()); !ok {
			continue
		}
		replica := filepath.Join(format.ReplicasName, e.Name())
		if err := mayUse(data, replica, true); err != nil {
			return err
		}
		names, err := NamesIn(filepath.Join(data, replica))
		if err != nil {
			continue
		}
		written := []string{format.HardStateName} // other files are only read or replaced
		if firsts := format.SegmentNames(names); len(firsts) > 0 {
			written = append(written, format.SegmentName(firsts[len(firsts)-1]))
		}
		for i, name := range names {
			if i+CheckedFiles < len(names) && fileKind(name) == fileKind(names[i+CheckedFiles]) {
				continue
			}
			if err := mayUse(data, filepath.Join(replica, name), slices.Contains(written, name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// fileKind returns the part of a name before its first digit.
func fileKind(name string) string {
	if i := strings.IndexFunc(name, unicode.IsDigit); i >= 0 {
		return name[:i]
	}
	return name
}

// mayUse returns ErrOwner, with the file's owner and a remedy, if this process cannot read a file
// or, if write is set, write to it.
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
		return nil // a parent directory is inaccessible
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

// userName returns a user's name, or the id if it has none.
func userName(uid int) string {
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return strconv.Itoa(uid)
}

// The modes of a log's files.
const (
	LogMode     fs.FileMode = 0o640
	privateMode fs.FileMode = 0o600
)

// ModeIn returns the mode for new files in a replica's directory, which may still have its
// temporary name.
func ModeIn(directory string) fs.FileMode {
	if p, _, ok := format.ParseReplicaName(strings.TrimSuffix(filepath.Base(directory), NewSuffix)); ok && p.Topic == format.CatalogTopic {
		return privateMode
	}
	return LogMode
}

// Restrict makes the files in a directory accessible only to their owner. Older versions made them
// group-readable. It ignores errors, because some file systems have no modes.
func Restrict(directory string) {
	entries, err := os.ReadDir(directory)
	if err != nil {
		return // opening the log will report it
	}
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.Mode().IsRegular() && info.Mode().Perm()&^privateMode != 0 {
			_ = os.Chmod(filepath.Join(directory, e.Name()), privateMode)
		}
	}
}

// ErrOwner means that this process cannot access a file in the data directory, usually because another
// user owns it.
var ErrOwner = errors.New("wal: this user cannot access files in the data directory")

// CheckedFiles is the number of files of one kind, the newest, whose inodes a start reads.
const CheckedFiles = 8
