package directory

import (
	"errors"
	"os"
	"path/filepath"

	"troupe/wal/internal/fsys"
)

// The secret file is readable only by its owner.
const (
	secretName = "secret"
	secretMode = 0o600
)

// Secret returns the directory's secret. On first use it calls generate and stores the result. A
// broker uses it if no cluster secret is configured.
func (d *Directory) Secret(generate func() (string, error)) ([]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	path := filepath.Join(d.path, secretName)
	stored, err := os.ReadFile(path)
	if !errors.Is(err, os.ErrNotExist) {
		return stored, err
	}
	text, err := generate()
	if err != nil {
		return nil, err
	}
	// Set the mode before the file has any content. ReplaceFile preserves it.
	f, err := os.OpenFile(path+fsys.NewSuffix, os.O_CREATE|os.O_WRONLY, secretMode)
	if err != nil {
		return nil, fsys.MarkDiskFull(err)
	}
	if err := errors.Join(f.Chmod(secretMode), f.Close()); err != nil {
		return nil, err
	}
	return []byte(text + "\n"), fsys.ReplaceFile(d.options.system, path, []byte(text+"\n"))
}
