//lint:file-ignore U1000 The mirrored types need fields that only the library uses.

package fsys

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math/bits"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"unsafe"

	tidwall "github.com/tidwall/wal"

	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

// tidwall keeps the whole last segment of an open log in a buffer that it grows by appending, and
// a description of every other segment. Both serve only its Read and its truncations, which this
// package does not call, and no option turns them off. The buffer would cost megabytes for each
// busy partition, and its growth more CPU than the write itself.
//
// So this file, and no other, accesses the library's private fields. It lends the library a pooled
// buffer for the duration of each write. The library still encodes the entries, writes them and
// rolls the segments. It reads only the length of the buffer and the bytes that it has just
// appended, so the content before them does not matter. Large entries skip even that buffer: they are
// written to the library's file from where they were encoded. Those that end a segment are copied
// unless they are huge, in which case this file calls the library's private method that rolls.

// These types mirror private types of tidwall/wal v1.2.1. segmentsOffset verifies them.
type (
	tidwallSegment struct {
		path  string
		index uint64
		ebuf  []byte
		epos  []tidwallPosition
	}
	tidwallPosition struct{ pos, end int }
	Frames          struct {
		entries []tidwallEntry
		datas   []byte
	}
	tidwallEntry struct {
		index uint64
		size  int
	}
)

// The positions of the directory's path, the last index and the last segment's file among the fields
// of a tidwall.Log.
const (
	pathField      = 1
	lastIndexField = 7
	fileField      = 8
)

// hasField reports whether field i of a tidwall.Log has the given name and type.
func hasField[T any](i int, name string) bool {
	log := reflect.TypeFor[tidwall.Log]()
	return i < log.NumField() && log.Field(i).Name == name && log.Field(i).Type == reflect.TypeFor[T]()
}

// fieldOf returns field i of a log. It is valid if segmentsOffset succeeds.
func fieldOf[T any](log *tidwall.Log, i int) *T {
	return (*T)(reflect.ValueOf(log).Elem().Field(i).Addr().UnsafePointer())
}

// segmentsOffset returns the offset of the list of segments in a tidwall.Log. It returns an error
// if the program was built with a version of the library whose types differ from their mirrors.
var segmentsOffset = sync.OnceValues(func() (uintptr, error) {
	field, ok := reflect.TypeFor[tidwall.Log]().FieldByName("segments")
	if !ok || !hasField[string](pathField, "path") || !hasField[uint64](lastIndexField, "lastIndex") ||
		!hasField[*os.File](fileField, "sfile") ||
		!sameLayout(field.Type, reflect.TypeFor[[]*tidwallSegment]()) ||
		!sameLayout(reflect.TypeFor[tidwall.Batch](), reflect.TypeFor[Frames]()) {
		return 0, errors.New("unsupported version of github.com/tidwall/wal: build with v1.2.1")
	}
	return field.Offset, nil
})

// sameLayout reports whether two types have the same kinds and field names throughout.
func sameLayout(a, b reflect.Type) bool {
	switch {
	case a.Kind() != b.Kind():
		return false
	case a.Kind() == reflect.Slice || a.Kind() == reflect.Pointer:
		return sameLayout(a.Elem(), b.Elem())
	case a.Kind() != reflect.Struct:
		return a == b
	case a.NumField() != b.NumField():
		return false
	}
	for i := range a.NumField() {
		if a.Field(i).Name != b.Field(i).Name || !sameLayout(a.Field(i).Type, b.Field(i).Type) {
			return false
		}
	}
	return true
}

// batchFields returns the private fields of a batch. They are valid if segmentsOffset succeeds.
func batchFields(b *tidwall.Batch) *Frames { return (*Frames)(unsafe.Pointer(b)) }

// tidwallTail is a tidwall log that holds no entries in memory between writes.
type tidwallTail struct {
	*tidwall.Log
	// segments is the library's list. Between writes it has only the last segment, without buffers.
	segments     *[]*tidwallSegment
	size         int // of the last segment's file
	segmentBytes int
	synced       bool // the last Sync succeeded, and nothing was written since
}

// Sync makes the last segment durable.
func (t *tidwallTail) Sync() error {
	err := t.Log.Sync()
	if err == nil {
		err = confirmCommit(t.file())
	}
	t.synced = err == nil
	return err
}

// Close makes the last segment durable and closes it. The library would fsync even a synced one.
func (t *tidwallTail) Close() error {
	var err error
	if !t.synced {
		err = t.Sync()
	}
	return cmp.Or(err, t.file().Close())
}

// file returns the library's descriptor of the last segment.
func (t *tidwallTail) file() *os.File { return *fieldOf[*os.File](t.Log, fileField) }

// openTidwall opens the segments in a directory for appending.
func openTidwall(directory string, segmentBytes int) (*tidwallTail, error) {
	return openTidwallWithMode(directory, segmentBytes, ModeIn(directory))
}

func openTidwallWithMode(directory string, segmentBytes int, mode os.FileMode) (*tidwallTail, error) {
	offset, err := segmentsOffset()
	if err != nil {
		return nil, err
	}
	log, err := tidwall.Open(directory, &tidwall.Options{
		NoSync: true, AllowEmpty: true, SegmentSize: segmentBytes, SegmentCacheSize: 1,
		DirPerms: 0o750, FilePerms: mode,
	})
	if err != nil {
		return nil, err
	}
	segments := (*[]*tidwallSegment)(unsafe.Add(unsafe.Pointer(log), offset))
	t := &tidwallTail{Log: log, segments: segments, segmentBytes: segmentBytes}
	t.reclaim()
	return t, nil
}

// openLastSegment is openTidwall in constant time. The library stats every file in the directory, which
// takes seconds for 1 TB, on the first write after each idle period. So it is opened in a temporary
// directory with only a link to the last segment, and then given the real path for the following ones.
func openLastSegment(directory string, segmentBytes int, last id.Index) (*tidwallTail, error) {
	directory, err := filepath.Abs(directory)
	if err != nil {
		return nil, err
	}
	temporary, name := filepath.Join(directory, "tail"+NewSuffix), format.SegmentName(last)
	defer os.RemoveAll(temporary) // what stays is removed by the next opening
	if err := os.Mkdir(temporary, 0o750); err != nil {
		return nil, err
	}
	if err := os.Symlink(filepath.Join("..", name), filepath.Join(temporary, name)); err != nil {
		return nil, err
	}
	t, err := openTidwallWithMode(temporary, segmentBytes, ModeIn(directory))
	if err != nil {
		return nil, err
	}
	*fieldOf[string](t.Log, pathField) = directory
	return t, nil
}

// reclaim records the size of the last segment, and takes all buffers from the library.
func (t *tidwallTail) reclaim() {
	all := *t.segments
	last := all[len(all)-1]
	t.size = len(last.ebuf)
	for _, s := range all {
		s.ebuf, s.epos = nil, nil
	}
	if len(all) > 1 {
		*t.segments = []*tidwallSegment{last}
	}
}

// loan is the memory that the library uses during one write.
type loan struct {
	bytes     []byte
	positions []tidwallPosition
	part      tidwall.Batch
	prefixes  [maxVectorEntries][binary.MaxVarintLen64]byte
	vector    [2 * maxVectorEntries][]byte
}

var loans = sync.Pool{New: func() any { return new(loan) }}

// buffer returns memory for n bytes from a position on.
func (l *loan) buffer(at, n int) []byte {
	if cap(l.bytes) < at+n {
		l.bytes = make([]byte, at+2*n)
	}
	return l.bytes
}

// WriteBatch appends the entries of b, which it leaves unchanged. It passes them to the library in
// one part for each segment, because the library would allocate a buffer for a new segment.
func (t *tidwallTail) WriteBatch(b *tidwall.Batch) error {
	t.synced = false
	l := loans.Get().(*loan)
	defer loans.Put(l)
	for rest := *batchFields(b); len(rest.entries) > 0; {
		var err error
		if rest, err = t.writeLarge(l, rest); err != nil || len(rest.entries) == 0 {
			return err
		}
		if e := rest.entries[0]; e.size > hugeEntryBytes {
			if err := t.writeHuge(l, e.index, rest.datas[:e.size]); err != nil {
				return err
			}
			rest = Frames{rest.entries[1:], rest.datas[e.size:]}
			continue
		}
		entries, data, encoded := 0, 0, 0
		for entries < len(rest.entries) && (entries == 0 || t.size+encoded < t.segmentBytes) {
			size := rest.entries[entries].size
			if size > hugeEntryBytes {
				break
			}
			entries, data, encoded = entries+1, data+size, encoded+int(format.EntryBytes(size))
		}
		*batchFields(&l.part) = Frames{rest.entries[:entries], rest.datas[:data]}
		if err := t.write(l, entries, encoded); err != nil {
			return err
		}
		rest = Frames{rest.entries[entries:], rest.datas[data:]}
	}
	return nil
}

const (
	// largeEntryBytes is the size from which copying an entry costs more than two parts of a writev.
	largeEntryBytes  = 4 << 10
	maxVectorEntries = 64
	// hugeEntryBytes is the size above which an entry is never copied, so that loans stay small: each processor keeps one.
	hugeEntryBytes = 256 << 10
)

// writeLarge appends the large entries at the start of b without copying them, and returns the
// others. It stops before an entry that reaches the end of the segment.
func (t *tidwallTail) writeLarge(l *loan, b Frames) (rest Frames, err error) {
	last := fieldOf[uint64](t.Log, lastIndexField)
	n, size := 0, t.size
	for ; n < min(len(b.entries), maxVectorEntries); n++ {
		e := b.entries[n]
		end := size + int(format.EntryBytes(e.size))
		if e.size < largeEntryBytes || end >= t.segmentBytes || e.index != *last+uint64(n)+1 {
			break
		}
		l.vector[2*n], l.vector[2*n+1] = binary.AppendUvarint(l.prefixes[n][:0], uint64(e.size)), b.datas[:e.size]
		b.datas, size = b.datas[e.size:], end
	}
	defer clear(l.vector[:2*n])
	if err := writeVector(t.file(), l.vector[:2*n]); err != nil {
		return b, err
	}
	*last, t.size, b.entries = *last+uint64(n), size, b.entries[n:]
	return b, nil
}

// writeHuge appends an entry without copying it, and rolls the segment when the library would.
func (t *tidwallTail) writeHuge(l *loan, index uint64, data []byte) error {
	last := fieldOf[uint64](t.Log, lastIndexField)
	if index != *last+1 {
		return tidwall.ErrOutOfOrder
	}
	if t.size > t.segmentBytes {
		if err := t.roll(); err != nil {
			return err
		}
	}
	l.vector[0], l.vector[1] = binary.AppendUvarint(l.prefixes[0][:0], uint64(len(data))), data
	defer clear(l.vector[:2])
	if err := writeVector(t.file(), l.vector[:2]); err != nil {
		return err
	}
	*last, t.size = index, t.size+int(format.EntryBytes(len(data)))
	if t.size < t.segmentBytes {
		return nil
	}
	return t.roll()
}

// roll makes the last segment durable, and begins the next one.
func (t *tidwallTail) roll() error {
	err := cycle(t.Log)
	if err == nil {
		t.reclaim()
	}
	return err
}

//go:linkname cycle github.com/tidwall/wal.(*Log).cycle
func cycle(*tidwall.Log) error

// write appends l.part, which has the given number of entries and size on disk.
func (t *tidwallTail) write(l *loan, entries, encoded int) error {
	// New bytes always begin at the same position of the buffer, which stays in the CPU's cache.
	at := max(1<<bits.Len(uint(t.segmentBytes-1)), t.size)
	buffer := l.buffer(at, encoded)
	if cap(l.positions) < entries {
		l.positions = make([]tidwallPosition, 2*entries)
	}
	last := (*t.segments)[0]
	last.ebuf, last.epos = buffer[at-t.size:at], l.positions[:0]
	defer t.reclaim()
	defer func() { l.part = tidwall.Batch{} }()
	return t.Log.WriteBatch(&l.part)
}

// NextEntryBuffer returns an empty slice with a capacity of at least n bytes, at the position where b
// stores its next entry. Batch.Write does not copy an entry that was encoded there.
func NextEntryBuffer(b *tidwall.Batch, n int) []byte {
	if _, err := segmentsOffset(); err != nil {
		return nil
	}
	fields := batchFields(b)
	if have := len(fields.datas); n > LargeBufferBytes && cap(fields.datas) < have+n {
		fields.datas = append(Allocate(have + n)[:0], fields.datas...)
	}
	fields.datas = slices.Grow(fields.datas, n)
	return fields.datas[len(fields.datas):]
}

// DropLargeBuffer frees the memory of a batch that has held a large entry.
func DropLargeBuffer(b *tidwall.Batch) {
	if _, err := segmentsOffset(); err == nil && cap(batchFields(b).datas) > 2*LargeBufferBytes {
		*b = tidwall.Batch{}
	}
}
