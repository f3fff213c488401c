package wal

import (
	"errors"
	"fmt"
	"os"
	"sort"
	"sync"

	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/wal/internal/device"
	"troupe/wal/internal/format"
)

// scrubBytes is the size of a scrub's reads.
const scrubBytes = 256 << 10

// scrubPool reuses read buffers, so that scrubbing causes no garbage collection on an idle broker.
var scrubPool = sync.Pool{New: func() any { return new([]byte) }}

// Scrub implements partitions.Log. It keeps nothing: no index is built. The first call of a round also
// checks the manifest of the compacted segments, which is otherwise read only when the log is opened.
func (l *Log) Scrub(from id.Index) (next id.Index, read int64, err error) {
	if next, read, err = l.scrubSegment(from); err == nil && from == 0 {
		err = l.scrubManifest()
	}
	if err == nil {
		err = l.scrubAborted(from, next)
	}
	return next, read, err
}

func (l *Log) scrubManifest() error {
	if l.compacted.Manifest().Through == 0 {
		return nil
	}
	b, err := os.ReadFile(l.compacted.path(format.ManifestName))
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("replica %d: the manifest of the compacted segments is missing: %w", l.owner, partitions.ErrDamaged)
	}
	if err == nil {
		_, err = compaction.ParseManifest(b)
	}
	if err != nil {
		return fmt.Errorf("replica %d: %w", l.owner, partitions.AsDamage(err))
	}
	return nil
}

func (l *Log) scrubSegment(from id.Index) (next id.Index, read int64, err error) {
	if err := l.beginRead(); err != nil {
		return 0, 0, err
	}
	defer l.fileLock.RUnlock()
	l.mu.Lock()
	i := sort.Search(len(l.segments), func(i int) bool { return i+1 == len(l.segments) || l.segments[i+1].first > from })
	v, closed := l.viewLocked(i), i+1 < len(l.segments)
	l.mu.Unlock()
	if !closed {
		return 0, 0, nil
	}
	c, err := l.open(v, 0, v.first, scrubBytes)
	if err != nil {
		return v.want, 0, err
	}
	defer c.close()
	if c.file != nil {
		l.pacer.LimitReadahead(c.file)
		defer device.ReadOnce(c.file)()
	}
	c.shared = scrubPool.Get().(*[]byte)
	defer scrubPool.Put(c.shared)
	for {
		st, ok, err := c.next()
		switch {
		case err != nil:
			return v.want, c.size, err
		case ok && st.Bad, !ok && c.Expect != v.want:
			return v.want, c.size, l.damaged(v, c.base+int64(st.At), st.Index)
		case !ok:
			return v.want, c.size, nil
		}
	}
}
