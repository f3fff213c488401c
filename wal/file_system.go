package wal

import (
	"fmt"
	"hash/fnv"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

// bootID identifies the running kernel, which containers share and cloned machines do not.
var bootID = sync.OnceValues(func() ([]byte, error) { return os.ReadFile("/proc/sys/kernel/random/boot_id") })

// fileSystemID returns partitions.Space.FileSystem for a path. The size tells apart directories of
// one device that have different quotas.
func fileSystemID(path string, size int64) uint64 {
	var s unix.Stat_t
	boot, err := bootID()
	if err != nil || unix.Stat(path, &s) != nil {
		return 0
	}
	h := fnv.New64a()
	fmt.Fprint(h, boot, s.Dev, size)
	return h.Sum64()
}
