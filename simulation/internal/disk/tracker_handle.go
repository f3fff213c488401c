package disk

import (
	"bytes"
	"encoding/binary"
	"io"
	"syscall"
	"unsafe"
)

// handle is an open file or directory. It bypasses package os, whose extra system calls for each
// open and each directory entry would take most of a run's time.
type handle struct {
	descriptor int
	number     uint64 // of the inode; not reused while the descriptor is open
	directory  bool
}

// directoryEntry is a name and the number of its inode.
type directoryEntry struct {
	name   string
	number uint64
}

// scratch is the buffer for all reads. A process runs one simulation at a time.
var scratch [256 << 10]byte

// handleBytes counts the I/O through handles, which is the simulator's own and no broker's.
var handleBytes struct{ read, written int }

func openHandle(path string) *handle { return newHandle(path, syscall.O_RDONLY) }

// createHandle creates a file with the given content.
func createHandle(path string, content []byte) *handle {
	h := newHandle(path, syscall.O_RDWR|syscall.O_CREAT|syscall.O_EXCL)
	for len(content) > 0 {
		n, err := syscall.Write(h.descriptor, content)
		panicOnError(err)
		content = content[n:]
		handleBytes.written += n
	}
	return h
}

func newHandle(path string, flags int) *handle {
	descriptor, err := syscall.Open(path, flags|syscall.O_CLOEXEC, 0o640)
	panicOnError(err)
	var info syscall.Stat_t
	panicOnError(syscall.Fstat(descriptor, &info))
	return &handle{descriptor: descriptor, number: info.Ino, directory: info.Mode&syscall.S_IFMT == syscall.S_IFDIR}
}

func (h *handle) close() { panicOnError(syscall.Close(h.descriptor)) }

func (h *handle) size() int64 {
	var info syscall.Stat_t
	panicOnError(syscall.Fstat(h.descriptor, &info))
	return info.Size
}

// appendFrom appends the file's bytes from a position on to b.
func (h *handle) appendFrom(b []byte, from int64) []byte {
	for {
		n, err := syscall.Pread(h.descriptor, scratch[:], from)
		panicOnError(err)
		handleBytes.read += n
		b, from = append(b, scratch[:n]...), from+int64(n)
		if n < len(scratch) {
			return b
		}
	}
}

// readAt fills b with the file's bytes from a position on. The file must have that many.
func (h *handle) readAt(b []byte, from int64) {
	n, err := syscall.Pread(h.descriptor, b, from)
	if err == nil && n < len(b) {
		err = io.ErrUnexpectedEOF
	}
	panicOnError(err)
	handleBytes.read += n
}

// entries lists a directory.
func (h *handle) entries() (all []directoryEntry) {
	_, err := syscall.Seek(h.descriptor, 0, 0)
	panicOnError(err)
	var layout syscall.Dirent
	for {
		n, err := syscall.ReadDirent(h.descriptor, scratch[:])
		panicOnError(err)
		if n == 0 {
			return all
		}
		for b := scratch[:n]; len(b) > 0; b = b[binary.NativeEndian.Uint16(b[unsafe.Offsetof(layout.Reclen):]):] {
			name := b[unsafe.Offsetof(layout.Name):]
			name = name[:bytes.IndexByte(name, 0)]
			if string(name) != "." && string(name) != ".." {
				all = append(all, directoryEntry{string(name), binary.NativeEndian.Uint64(b[unsafe.Offsetof(layout.Ino):])})
			}
		}
	}
}
