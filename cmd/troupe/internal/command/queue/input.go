package queue

import (
	"bytes"
	"errors"
	"io"
	"os"
	"syscall"
)

// commandInput returns a command's standard input, and a function to call once the command has ended.
//
// The input holds the whole value before the command starts. If the value were streamed and the worker
// killed, the command or its children would see a normal end of file, and act on a truncated record.
// Streaming is the last resort, for a value that does not fit into a pipe if there is no temporary
// directory.
func commandInput(value []byte) (input io.Reader, done func()) {
	f, err := filledPipe(value)
	if err != nil {
		f, err = filledFile(value)
	}
	if err != nil {
		return bytes.NewReader(value), func() {}
	}
	return f, func() { f.Close() }
}

// filledPipe returns the read end of a pipe that holds value, or an error if the value does not fit.
func filledPipe(value []byte) (*os.File, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer w.Close()
	n, fd := 0, int(w.Fd())
	if err = syscall.SetNonblock(fd, true); err == nil {
		n, err = syscall.Write(fd, value)
	}
	if err != nil || n < len(value) {
		return nil, errors.Join(io.ErrShortWrite, err, r.Close())
	}
	return r, nil
}

// filledFile returns a temporary file without a name that holds value.
func filledFile(value []byte) (*os.File, error) {
	f, err := os.CreateTemp("", "troupe-record-")
	if err != nil {
		return nil, err
	}
	if err = os.Remove(f.Name()); err == nil {
		_, err = f.WriteAt(value, 0) // leaves the position at the start
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
