//go:build !unix

package login

import "io/fs"

// permissionRemedy returns "", because a file's mode does not control access on this system.
func permissionRemedy(string, fs.FileInfo) string { return "" }
