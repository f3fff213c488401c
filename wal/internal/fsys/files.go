package fsys

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

// HasAnyFile reports whether directory contains any of the named files.
func HasAnyFile(directory string, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		_, err := os.Stat(filepath.Join(directory, name))
		return err == nil
	})
}

// NamesIn lists a directory, omitting unfinished files.
func NamesIn(directory string) ([]string, error) {
	entries, err := os.ReadDir(directory)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, e := range entries {
		if filepath.Ext(e.Name()) != NewSuffix {
			names = append(names, e.Name())
		}
	}
	return names, nil
}

// SegmentsIn returns the first indices of the segments in a directory, or nil if it cannot be listed.
func SegmentsIn(directory string) []id.Index {
	names, err := NamesIn(directory)
	if err != nil {
		return nil
	}
	return format.SegmentNames(names)
}

// AsidePath returns an unused path for name in a data directory's aside/, which it creates if
// necessary.
func AsidePath(sys System, data, name string) (string, error) {
	directory := filepath.Join(data, format.AsideName)
	if err := MakeDirectory(directory); err != nil {
		return "", err
	}
	if err := sys.SyncDirectory(data); err != nil {
		return "", err
	}
	for n := 1; ; n++ {
		path := filepath.Join(directory, fmt.Sprintf("%s-%d", name, n))
		if _, err := os.Lstat(path); errors.Is(err, os.ErrNotExist) {
			return path, nil
		} else if err != nil {
			return "", err
		}
	}
}

// ReadSegment reads a whole segment file.
func ReadSegment(directory string, first id.Index) (format.SegmentBytes, error) {
	b, err := os.ReadFile(filepath.Join(directory, format.SegmentName(first)))
	return format.SegmentBytes{First: first, Bytes: b}, err
}
