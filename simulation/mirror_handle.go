package simulation

import (
	"bytes"
	"encoding/binary"
	"unsafe"

	"golang.org/x/sys/unix"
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

func openHandle(path string) *handle { return newHandle(path, unix.O_RDONLY) }

// createHandle creates a file with the given content.
func createHandle(path string, content []byte) *handle {
	h := newHandle(path, unix.O_RDWR|unix.O_CREAT|unix.O_EXCL)
	for len(content) > 0 {
		n, err := unix.Write(h.descriptor, content)
		demand(err)
		content = content[n:]
	}
	return h
}

func newHandle(path string, flags int) *handle {
	descriptor, err := unix.Open(path, flags|unix.O_CLOEXEC, 0o640)
	demand(err)
	var info unix.Stat_t
	demand(unix.Fstat(descriptor, &info))
	return &handle{descriptor: descriptor, number: info.Ino, directory: info.Mode&unix.S_IFMT == unix.S_IFDIR}
}

func (h *handle) close() { demand(unix.Close(h.descriptor)) }

func (h *handle) size() int64 {
	var info unix.Stat_t
	demand(unix.Fstat(h.descriptor, &info))
	return info.Size
}

// appendFrom appends the file's bytes from a position on to b.
func (h *handle) appendFrom(b []byte, from int64) []byte {
	for {
		n, err := unix.Pread(h.descriptor, scratch[:], from)
		demand(err)
		b, from = append(b, scratch[:n]...), from+int64(n)
		if n < len(scratch) {
			return b
		}
	}
}

// entries lists a directory.
func (h *handle) entries() (all []directoryEntry) {
	_, err := unix.Seek(h.descriptor, 0, 0)
	demand(err)
	var layout unix.Dirent
	for {
		n, err := unix.ReadDirent(h.descriptor, scratch[:])
		demand(err)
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
