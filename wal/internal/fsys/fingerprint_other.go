//go:build !linux

package fsys

// InodeFingerprint is empty: only Linux is known to keep inode numbers across mounts.
func InodeFingerprint(string) string { return "" }
