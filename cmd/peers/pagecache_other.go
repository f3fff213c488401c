//go:build !linux

package main

import "syscall"

func writeBack(string) error { return syscall.Sync() }

func evict(string, int64, int64) {}
