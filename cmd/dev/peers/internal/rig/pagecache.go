package rig

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// A virtual machine may return its free memory to the host. The first write to such a page then
// costs over ten times as much as a write to a recently freed page, and a run's throughput depends
// on which kind it happens to get. A long-running broker has a full page cache and only reuses
// pages. The functions in this file give every run that condition.

// FileSizes returns the size of every file in the brokers' data.
func (c *Cluster) FileSizes() map[string]int64 {
	sizes := map[string]int64{}
	for i := range c.Brokers {
		_ = filepath.WalkDir(c.Data(i), func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() {
				if info, err := entry.Info(); err == nil {
					sizes[path] = info.Size()
				}
			}
			return nil // the broker may have deleted the file
		})
	}
	return sizes
}

// EvictAppended drops from the page cache what the brokers have appended since FileSizes returned
// before. It keeps the end of each file, which the next append would otherwise read back. The pages
// must be clean.
func (c *Cluster) EvictAppended(before map[string]int64) {
	const keep = 16 << 10
	for path, size := range c.FileSizes() {
		if from, to := before[path], size-keep; from < to {
			Evict(path, from, to-from)
		}
	}
}

// TouchPages fills that many bytes of the page cache and frees them, without writing to the disk.
func TouchPages(directory string, bytes int64) error {
	f, err := os.CreateTemp(directory, "page-cache-*")
	if err != nil {
		return err
	}
	block := make([]byte, 1<<20)
	for ; bytes > 0 && err == nil; bytes -= int64(len(block)) {
		_, err = f.Write(block)
	}
	return errors.Join(err, f.Close(), os.Remove(f.Name()))
}
