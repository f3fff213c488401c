package wal

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

// The index by key is in files named keys-<number in 20 digits>. This package does not interpret them, and
// nothing else in the directory depends on them.
const keysPrefix = "keys-"

// keyFiles implements partitions.KeyFiles.
type keyFiles struct {
	log *Log

	mu    sync.Mutex
	files []partitions.KeyFile // ascending
	bytes int64                // their sum
}

// KeyFiles returns the files of the log's index by key.
func (l *Log) KeyFiles() partitions.KeyFiles { return &l.keys }

// open lists the files among the names in a log's directory. One whose size is unknown counts as empty.
func (k *keyFiles) open(l *Log, names []string) {
	k.log = l
	for _, number := range format.IndicesOf(names, keysPrefix) {
		file := partitions.KeyFile{Number: uint64(number)}
		if info, err := os.Stat(k.path(file.Number)); err == nil {
			file.Bytes = info.Size()
		}
		k.add(file)
	}
}

func keyFileName(number uint64) string { return keysPrefix + format.SegmentName(id.Index(number)) }

func (k *keyFiles) path(number uint64) string {
	return filepath.Join(k.log.directory, keyFileName(number))
}

// find returns a file's position in files. The caller holds mu.
func (k *keyFiles) find(number uint64) (int, bool) {
	return slices.BinarySearchFunc(k.files, number, func(f partitions.KeyFile, n uint64) int { return cmp.Compare(f.Number, n) })
}

func (k *keyFiles) add(file partitions.KeyFile) {
	k.mu.Lock()
	defer k.mu.Unlock()
	i, _ := k.find(file.Number)
	k.files, k.bytes = slices.Insert(k.files, i, file), k.bytes+file.Bytes
}

func (k *keyFiles) size() int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.bytes
}

// List implements partitions.KeyFiles.
func (k *keyFiles) List() []partitions.KeyFile {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.files)
}

// Open implements partitions.KeyFiles.
func (k *keyFiles) Open(number uint64) (compaction.File, error) {
	f, err := os.Open(k.path(number))
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%s is missing: %w", keyFileName(number), compaction.ErrCorrupt)
	} else if err != nil {
		return nil, err
	}
	return f, nil
}

// Remove implements partitions.KeyFiles.
func (k *keyFiles) Remove(number uint64) error {
	err := k.log.compacted.whileOpen(func() error { return k.log.sys.Remove(k.path(number)) })
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if i, found := k.find(number); found {
		k.bytes -= k.files[i].Bytes
		k.files = slices.Delete(k.files, i, i+1)
	}
	return nil
}

// Sync implements partitions.KeyFiles. It excludes the log's writer, as compactedStore.switchManifest does.
func (k *keyFiles) Sync() error {
	l := k.log
	l.writing.Lock()
	defer l.unlock()
	if err := l.writable(); err != nil {
		return err
	}
	if err := l.sys.SyncDirectory(l.directory); err != nil {
		return fmt.Errorf("%w: %w", partitions.ErrPoisoned, l.poisoned("removal of an index file", err))
	}
	return nil
}

// Create implements partitions.KeyFiles.
func (k *keyFiles) Create(number uint64) (partitions.NewKeyFile, error) {
	t, err := k.log.compacted.createTemp()
	if err != nil {
		return nil, err
	}
	return newKeyFile{t, k, number}, nil
}

// newKeyFile implements partitions.NewKeyFile.
type newKeyFile struct {
	*tempFile
	files  *keyFiles
	number uint64
}

// Commit implements partitions.NewKeyFile.
func (f newKeyFile) Commit() error {
	if err := f.commitAs(keyFileName(f.number)); err != nil {
		return err
	}
	f.files.add(partitions.KeyFile{Number: f.number, Bytes: f.size})
	return nil
}
