package disk

import (
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sort"
	"strings"
)

// PageSize is the unit in which an operating system writes a file back to its disk.
const PageSize = 4096

// Volume is an in-memory file system that distinguishes what a program sees from what is durable.
// Names are full paths, and a directory is the part of a name before its last slash.
type Volume struct {
	files map[string]*file // as a program sees them
	// durable holds the directory entries on disk. pending holds the unsynced changes to them, in
	// order.
	durable map[string]*file
	pending []rename
}

// file holds a file's contents. data and synced differ only in dirty pages.
type file struct {
	data   []byte // as a program reads them
	synced []byte // as of the last sync
	dirty  map[int]bool
}

// rename is one change to a directory: a creation (from is empty), a removal (to is empty) or a
// rename.
type rename struct {
	from, to string
	file     *file
}

// NewVolume returns an empty volume.
func NewVolume() *Volume {
	return &Volume{files: map[string]*file{}, durable: map[string]*file{}}
}

// Create creates an empty file, replacing any of that name.
func (v *Volume) Create(name string) {
	f := &file{dirty: map[int]bool{}}
	v.files[name] = f
	v.pending = append(v.pending, rename{to: name, file: f})
}

// Exists reports whether a file is visible to a program.
func (v *Volume) Exists(name string) bool { return v.files[name] != nil }

// ReadFile returns a file's bytes, which the caller must not change, or fs.ErrNotExist.
func (v *Volume) ReadFile(name string) ([]byte, error) {
	if f := v.files[name]; f != nil {
		return f.data, nil
	}
	return nil, fmt.Errorf("read %s: %w", name, fs.ErrNotExist)
}

// Size returns a file's size, or 0 if it does not exist.
func (v *Volume) Size(name string) int64 {
	if f := v.files[name]; f != nil {
		return int64(len(f.data))
	}
	return 0
}

// Synced returns the bytes of a file that would survive a power loss, or nil if its name is not
// durable.
func (v *Volume) Synced(name string) []byte {
	if f := v.durable[name]; f != nil {
		return f.synced
	}
	return nil
}

// WriteAt writes bytes, extending the file as needed.
func (v *Volume) WriteAt(name string, at int64, b []byte) error {
	f := v.files[name]
	if f == nil {
		return fmt.Errorf("write %s: %w", name, fs.ErrNotExist)
	}
	if len(b) == 0 {
		return nil
	}
	if end := int(at) + len(b); end > len(f.data) {
		f.data = append(f.data, make([]byte, end-len(f.data))...)
	}
	copy(f.data[at:], b)
	for page := int(at) / PageSize; page <= (int(at)+len(b)-1)/PageSize; page++ {
		f.dirty[page] = true
	}
	return nil
}

// Append writes bytes at the end of a file.
func (v *Volume) Append(name string, b []byte) error {
	f := v.files[name]
	if f == nil {
		return fmt.Errorf("append %s: %w", name, fs.ErrNotExist)
	}
	return v.WriteAt(name, int64(len(f.data)), b)
}

// Truncate shortens a file. The new length is durable only after a sync. In a power loss, a
// truncation survives entirely or not at all.
func (v *Volume) Truncate(name string, size int64) error {
	f := v.files[name]
	if f == nil {
		return fmt.Errorf("truncate %s: %w", name, fs.ErrNotExist)
	}
	for page := int(size) / PageSize; page <= len(f.data)/PageSize; page++ {
		f.dirty[page] = true
	}
	f.data = f.data[:size:size]
	return nil
}

// Sync makes a file's contents durable, but not its name.
func (v *Volume) Sync(name string) error {
	f := v.files[name]
	if f == nil {
		return fmt.Errorf("sync %s: %w", name, fs.ErrNotExist)
	}
	f.sync()
	return nil
}

func (f *file) sync() {
	if len(f.synced) > len(f.data) {
		f.synced = f.synced[:len(f.data)]
	} else {
		f.synced = append(f.synced, make([]byte, len(f.data)-len(f.synced))...)
	}
	for page := range f.dirty {
		low := min(page*PageSize, len(f.data))
		copy(f.synced[low:], f.data[low:min(low+PageSize, len(f.data))])
	}
	clear(f.dirty)
}

// Forget does what the kernel does after a failed fsync: it drops the dirty pages, so that reads
// return the synced bytes.
func (v *Volume) Forget(name string) {
	if f := v.files[name]; f != nil {
		f.data = slices.Clone(f.synced)
		clear(f.dirty)
	}
}

// Rename renames a file, replacing any file of the new name.
func (v *Volume) Rename(from, to string) error {
	f := v.files[from]
	if f == nil {
		return fmt.Errorf("rename %s: %w", from, fs.ErrNotExist)
	}
	delete(v.files, from)
	v.files[to] = f
	v.pending = append(v.pending, rename{from: from, to: to, file: f})
	return nil
}

// Unlink removes a file's name.
func (v *Volume) Unlink(name string) {
	delete(v.files, name)
	v.pending = append(v.pending, rename{from: name})
}

// SyncDirectory makes all changes to a directory's entries durable.
func (v *Volume) SyncDirectory(directory string) {
	v.pending = slices.DeleteFunc(v.pending, func(r rename) bool {
		if r.directory() != directory {
			return false
		}
		r.apply(v.durable)
		return true
	})
}

// List returns the sorted base names of a directory's files.
func (v *Volume) List(directory string) []string {
	var names []string
	for name := range v.files {
		if strings.HasPrefix(name, directory) && directoryOf(name) == directory {
			names = append(names, name[len(directory)+1:])
		}
	}
	sort.Strings(names)
	return names
}

func (r rename) apply(names map[string]*file) {
	if r.from != "" {
		delete(names, r.from)
	}
	if r.to != "" {
		names[r.to] = r.file
	}
}

// directory returns the directory of the change. Files never move between directories.
func (r rename) directory() string { return directoryOf(max(r.from, r.to)) }

func directoryOf(name string) string {
	if i := strings.LastIndexByte(name, '/'); i >= 0 {
		return name[:i]
	}
	return ""
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
