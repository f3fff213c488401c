package troupetest

import (
	"io/fs"
	"path/filepath"

	"troupe/partitions"
)

// WithDiskBytes gives the brokers disks of these sizes, in turn. A broker then reports as free what its
// files leave of that size, and rejects writes when that is less than its disk reserve.
func WithDiskBytes(sizes ...int64) Option { return func(o *options) { o.diskBytes = sizes } }

// space describes the broker's disk. No test depends on how full the machine's disk is.
func (b *Broker) space() partitions.Space {
	sizes := b.options.diskBytes
	if len(sizes) == 0 {
		return partitions.Space{Directory: b.data, Free: 60 << 30, Total: 100 << 30}
	}
	total, used := sizes[b.index%len(sizes)], int64(0)
	_ = filepath.Walk(b.data, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() { // the broker may have removed the file
			used += info.Size()
		}
		return nil
	})
	return partitions.Space{Directory: b.data, Free: max(0, total-used), Total: total}
}
