package smallfile

import (
	"fmt"
	"io"
	"os"
)

// maxBytes leaves room for a bundle of all public CAs, even in UTF-16. The YAML parser can need a
// hundred times the size of its input.
const maxBytes = 2 << 20

// Read is like os.ReadFile, but fails for a file, pipe or device that has more than 2 MiB.
func Read(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxBytes+1))
	if len(data) > maxBytes {
		return nil, fmt.Errorf("%s is larger than %d MiB, the limit for settings and credentials", name, maxBytes>>20)
	}
	return data, err
}
