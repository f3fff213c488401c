//go:build !linux

package wal

func inodeFingerprint(string) string { return "" }
