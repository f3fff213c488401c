//go:build !linux

package main

func evict(string, int64, int64) {}
