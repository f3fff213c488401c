//go:build !linux

package rig

import "syscall"

// WriteBack makes everything durable.
func WriteBack(string) error { return syscall.Sync() }

// Evict does nothing on this system.
func Evict(string, int64, int64) {}
