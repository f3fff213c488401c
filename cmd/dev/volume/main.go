package main

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
)

// response is one line of output.
type response struct {
	Path        string `json:",omitempty"` // of the file system's root
	Error       string `json:",omitempty"`
	Unsupported bool   `json:",omitempty"` // the error is a limit of the kernel or the user
	Missing     bool   `json:",omitempty"` // the error is a program that is not installed
	counters
}

// counters describes what a device has done.
type counters struct {
	Writes, Flushes int // that succeeded
	FailedWrites    int // because of the request "fail"
	CachedBlocks    int // writes of a block that are not durable now
	// LostBlocks and KeptBlocks count the cached writes of a block at all power cuts.
	LostBlocks, KeptBlocks int
	// Operations counts the reads and writes that succeeded, as the limit on IOPS does.
	Operations              int
	ReadBytes, WrittenBytes int64
}

// unsupportedError means that the kernel or the user cannot provide a volume.
type unsupportedError struct{ error }

// responseTo returns the response that reports err, which may be nil.
func responseTo(err error) response {
	if err == nil {
		return response{}
	}
	return response{
		Error: err.Error(), Unsupported: errors.As(err, new(unsupportedError)), Missing: errors.Is(err, exec.ErrNotFound),
	}
}

func (r response) print() error { return json.NewEncoder(os.Stdout).Encode(r) }

func main() {
	if err := run(); err != nil {
		_ = responseTo(err).print() // the exit status also reports it
		os.Exit(1)
	}
}
