package certfile

import (
	"cmp"
	"fmt"
	"io"
	"os"
)

// MaxBytes is the max size of a file. A bundle of all public CAs has about 200 KiB.
const MaxBytes = 16 << 20

// File is the content of a certificate or key file.
type File struct {
	Data []byte
	// Path is the file's path in suggested commands. It is empty if Data is not a whole file.
	Path string
	// Label identifies the data in errors. The default is Path.
	Label string
}

// Read reads the file at path.
func Read(path string) (File, error) {
	f, err := os.Open(path)
	if err != nil {
		return File{}, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, MaxBytes+1))
	if err != nil {
		return File{}, err
	}
	if len(data) > MaxBytes {
		return File{}, fmt.Errorf("%s is larger than %d MiB, the limit for certificate and key files",
			path, MaxBytes>>20)
	}
	return File{Data: data, Path: path}, nil
}

// String returns the name of the file for errors, so that formatting a File never prints a key.
func (f File) String() string { return cmp.Or(f.Label, f.Path, "the data") }
