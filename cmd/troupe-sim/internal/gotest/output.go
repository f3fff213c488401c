package gotest

import (
	"bytes"
	"io"
)

// An outputFilter copies a test binary's output, without the verdict that the summary replaces.
type outputFilter struct {
	out     io.Writer
	partial []byte // the last line, until its newline arrives
	noTests bool   // the binary reported that its -run flag selected nothing
}

func (f *outputFilter) Write(b []byte) (int, error) {
	f.partial = append(f.partial, b...)
	complete := bytes.LastIndexByte(f.partial, '\n') + 1
	var kept []byte
	for line := range bytes.Lines(f.partial[:complete]) {
		switch string(line) {
		case "testing: warning: no tests to run\n":
			f.noTests = true
		case "PASS\n", "FAIL\n":
		default:
			kept = append(kept, line...)
		}
	}
	f.partial = append(f.partial[:0], f.partial[complete:]...)
	if len(kept) == 0 {
		return len(b), nil
	}
	_, err := f.out.Write(kept)
	return len(b), err
}

// flush ends an incomplete last line.
func (f *outputFilter) flush() {
	if len(f.partial) > 0 {
		_, _ = f.Write([]byte("\n")) // the summary that follows fails in the same way
	}
}
