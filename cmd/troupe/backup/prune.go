package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// Pruned is what Prune removed.
type Pruned struct {
	Backups int   `json:"backups"`
	Files   int64 `json:"files"`
	Bytes   int64 `json:"bytes"`
}

// Prune removes all but the newest keep backups, and the segments that no remaining backup uses. It
// removes nothing if a remaining backup has a damaged manifest or lacks a file.
func (d *Directory) Prune(keep int) (Pruned, error) {
	unlock, err := lock(d.path)
	if err != nil {
		return Pruned{}, err
	}
	defer unlock()
	files, err := d.manifestFiles()
	if err != nil {
		return Pruned{}, err
	}
	if keep < 1 || len(files) == 0 {
		return Pruned{}, fmt.Errorf("pruning %s would leave no complete backup", d.path)
	}
	old := files[:max(len(files)-keep, 0)]
	used, err := d.usedSegments(files[len(old):])
	if err != nil {
		return Pruned{}, err
	}
	for _, f := range old {
		if err := os.Remove(filepath.Join(d.path, manifestsDir, f.name())); err != nil {
			return Pruned{}, err
		}
	}
	if err := syncDir(filepath.Join(d.path, manifestsDir)); err != nil {
		return Pruned{}, err
	}
	pruned := Pruned{Backups: len(old)}
	return pruned, d.sweep(used, &pruned)
}

// usedSegments returns the paths of the segments of some backups, and checks that they exist.
func (d *Directory) usedSegments(files []manifestFile) (map[string]bool, error) {
	used := map[string]bool{}
	for _, f := range files {
		m, err := d.Manifest(f.number)
		if err != nil {
			return nil, err
		}
		for name, s := range m.segments() {
			path := filepath.Join(d.path, name)
			if used[path] {
				continue
			}
			if info, err := os.Stat(path); err != nil || info.Size() != s.Bytes {
				return nil, damaged(path, "missing or truncated, and backup %d needs it", m.Number)
			}
			used[path] = true
		}
	}
	return used, nil
}

// sweep removes unused segments and the folders that become empty.
func (d *Directory) sweep(used map[string]bool, pruned *Pruned) error {
	var dirs []string
	err := filepath.WalkDir(filepath.Join(d.path, topicsDir), func(path string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		} else if err != nil {
			return err
		}
		if e.IsDir() {
			dirs = append(dirs, path)
		}
		if _, segment := parseSegmentName(e.Name()); !segment || used[path] {
			return nil
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		pruned.Files++
		pruned.Bytes += info.Size()
		return os.Remove(path)
	})
	for _, dir := range slices.Backward(dirs) {
		os.Remove(dir) // fails unless it is empty
	}
	return err
}
