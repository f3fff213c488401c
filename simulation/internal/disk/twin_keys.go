package disk

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"troupe/partitions"
	"troupe/partitions/compaction"
)

// twinKeyFiles keeps the index by key in memory, by file number. It has no faults, and is empty whenever a log opens.
type twinKeyFiles map[uint64][]byte

// KeyFiles implements partitions.Log.
func (t *Twin) KeyFiles() partitions.KeyFiles {
	if t.keys == nil {
		t.keys = twinKeyFiles{}
	}
	return t.keys
}

// List implements partitions.KeyFiles.
func (k twinKeyFiles) List() (all []partitions.KeyFile) {
	for _, number := range slices.Sorted(maps.Keys(k)) {
		all = append(all, partitions.KeyFile{Number: number, Bytes: int64(len(k[number]))})
	}
	return all
}

// Open implements partitions.KeyFiles.
func (k twinKeyFiles) Open(number uint64) (compaction.File, error) {
	b, found := k[number]
	if !found {
		return nil, fmt.Errorf("file %d of the index by key is missing: %w", number, compaction.ErrCorrupt)
	}
	return twinKeyFile{bytes.NewReader(b)}, nil
}

// Create implements partitions.KeyFiles.
func (k twinKeyFiles) Create(number uint64) (partitions.NewKeyFile, error) {
	return &newTwinKeyFile{files: k, number: number}, nil
}

// Remove implements partitions.KeyFiles.
func (k twinKeyFiles) Remove(number uint64) error {
	delete(k, number)
	return nil
}

// Sync implements partitions.KeyFiles.
func (twinKeyFiles) Sync() error { return nil }

type twinKeyFile struct{ *bytes.Reader }

// Close implements compaction.File.
func (twinKeyFile) Close() error { return nil }

type newTwinKeyFile struct {
	files  twinKeyFiles
	number uint64
	data   []byte
}

// Append implements partitions.NewKeyFile.
func (f *newTwinKeyFile) Append(b []byte) error {
	f.data = append(f.data, b...)
	return nil
}

// Commit implements partitions.NewKeyFile.
func (f *newTwinKeyFile) Commit() error {
	f.files[f.number] = f.data
	return nil
}

// Discard implements partitions.NewKeyFile.
func (*newTwinKeyFile) Discard() {}
