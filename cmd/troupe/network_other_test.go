//go:build !linux

package main

import "testing"

// besideOthers reports that the test must run in this process, which has no network namespaces.
func besideOthers(*testing.T) bool { return true }
