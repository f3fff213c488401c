//go:build !linux

package main

import "errors"

func run() error { return unsupportedError{errors.New("needs Linux")} }
