package disk

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// fileTracker tracks a directory of real files and knows what would survive a power loss: each file's
// bytes and each directory's entries as of their last sync. It is notified of syncs, and finds
// other changes by scanning, at the latest when the broker's instance ends. It outlives the
// instance, and writes the files out again for the next one.
//
// It panics on an I/O error of the host.
type fileTracker struct {
	path      string // the directory of the real files; empty while there are none
	top       *inode
	syncSteps int // the steps of all instances that sync a file, a directory or the file system
}

// inode is a file or directory, independent of its name.
type inode struct {
	// handle keeps the operating system from reusing the inode number. It is nil while there is no
	// real file.
	handle *handle
	// changed is set if a file's bytes may differ from the synced ones, so that a syncfs must read it.
	changed bool
	// written covers all changes of a file since its last sync, or is empty if they are not known.
	written extent
	file    *file             // nil for a directory; data and dirty are as of the last scan
	names   map[string]*inode // a directory's entries as of the last scan
	// durable holds the entries as of the directory's last sync.
	durable map[string]*inode
	// movedTo is set if the inode left its directory by a rename. It stands for the same file or
	// directory in its new place.
	movedTo *inode
}

// extent is the range of bytes [from, to).
type extent struct{ from, to int64 }

func newFileTracker() *fileTracker { return &fileTracker{top: newDirectory()} }

func newDirectory() *inode { return &inode{names: map[string]*inode{}, durable: map[string]*inode{}} }

// layOut writes the mirrored files to a new directory.
func (m *fileTracker) layOut(path string) {
	m.path = path
	m.top.layOut(path)
}

func (p *inode) layOut(path string) {
	if p.file != nil {
		p.handle, p.changed, p.written = createHandle(path, p.file.data), len(p.file.dirty) > 0, extent{}
		return
	}
	panicOnError(os.Mkdir(path, 0o750))
	for _, name := range sortedKeys(p.names) {
		p.names[name].layOut(filepath.Join(path, name))
	}
	p.handle = openHandle(path)
}

// leave removes the real files. The tracker keeps the contents that it last captured.
func (m *fileTracker) leave() {
	if m.path == "" {
		return
	}
	m.top.release()
	panicOnError(os.RemoveAll(m.path))
	m.path = ""
}

// release closes the handles of a file, or of a directory and its contents.
func (p *inode) release() {
	if p.handle != nil {
		p.handle.close()
		p.handle = nil
	}
	for _, inside := range p.names { // any order: nothing depends on it
		inside.release()
	}
}

// capture records the current directory entries and file contents.
func (m *fileTracker) capture() {
	before := map[*inode]uint64{}
	m.top.walk(func(p *inode) { before[p] = p.handle.number })
	m.top.capture(m.path)
	now := map[uint64]*inode{}
	m.top.walk(func(p *inode) { now[p.handle.number] = p })
	for p, number := range before { // any order: the inodes are independent
		if p.handle == nil {
			p.movedTo = now[number]
		}
	}
}

// walk calls f for an inode and for all that it contains, in any order.
func (p *inode) walk(f func(*inode)) {
	f(p)
	for _, inside := range p.names { // any order: see above
		inside.walk(f)
	}
}

func (p *inode) capture(path string) {
	if p.file != nil {
		p.file.data = p.handle.appendFrom(p.file.data[:0], 0)
		p.file.compare()
		return
	}
	p.scan(path)
	for name, inside := range p.names { // any order: the entries are independent
		inside.capture(filepath.Join(path, name))
	}
}

// compare marks the pages that differ from the synced bytes as dirty.
func (f *file) compare() {
	clear(f.dirty)
	page := func(b []byte, n int) []byte {
		return b[min(n*PageSize, len(b)):min((n+1)*PageSize, len(b))]
	}
	for n := range (max(len(f.data), len(f.synced)) + PageSize - 1) / PageSize {
		if !bytes.Equal(page(f.data, n), page(f.synced, n)) {
			f.dirty[n] = true
		}
	}
}

// scan records a directory's entries, and recognizes renamed inodes.
func (p *inode) scan(path string) {
	entries := slices.DeleteFunc(p.handle.entries(), func(e directoryEntry) bool { return e.name == spareFile })
	if len(entries) == len(p.names) && !slices.ContainsFunc(entries, p.differs) {
		return
	}
	now := make(map[string]*inode, len(entries))
	kept := map[*inode]bool{}
	for _, e := range entries {
		found := p.recognise(e)
		if found == nil {
			found = p.adopt(path, e.name)
		}
		now[e.name], kept[found] = found, true
	}
	for _, old := range p.names { // any order: nothing depends on it
		if !kept[old] {
			old.release()
			old.forgetUnsynced()
		}
	}
	p.names = now
}

// adopt returns the inode for a name that its directory entry does not identify.
func (p *inode) adopt(path, name string) *inode {
	h := openHandle(filepath.Join(path, name))
	// On an overlay file system, the number in a directory entry need not be the inode's.
	if known := p.recognise(directoryEntry{name, h.number}); known != nil {
		h.close()
		return known
	}
	found := &inode{file: &file{dirty: map[int]bool{}}, changed: true}
	if h.directory {
		found = newDirectory()
	}
	found.handle = h
	return found
}

// spareFile is not mirrored: it is large, holds no data, and wal creates it at every start.
const spareFile = "spare"

// differs reports whether a directory entry has changed since the last scan.
func (p *inode) differs(e directoryEntry) bool {
	known := p.names[e.name]
	return known == nil || known.handle.number != e.number
}

// recognise finds a directory entry's inode among the known ones, under any name.
func (p *inode) recognise(e directoryEntry) *inode {
	if !p.differs(e) {
		return p.names[e.name]
	}
	for _, other := range p.names { // any order: at most one matches
		if other.handle.number == e.number {
			return other
		}
	}
	return nil
}

// forgetUnsynced resets an unlinked file or directory to its synced contents, which it has if a
// power loss brings it back.
func (p *inode) forgetUnsynced() {
	if p.file != nil {
		p.file.data = slices.Clone(p.file.synced)
		clear(p.file.dirty)
	}
	for _, inside := range p.durable { // any order: the entries are independent
		inside.forgetUnsynced()
	}
}

// find returns the inode at a path, or nil if it does not exist or is outside the mirrored
// directory. It scans directories if the known entries do not lead to it.
func (m *fileTracker) find(path string) *inode {
	if path == m.path {
		return m.top
	}
	rest, within := strings.CutPrefix(path, m.path+"/")
	if !within {
		return nil
	}
	var info syscall.Stat_t
	err := syscall.Lstat(path, &info)
	if err == syscall.ENOENT {
		return nil
	}
	panicOnError(err)
	known := m.top
	for name := range strings.SplitSeq(rest, "/") {
		known = known.names[name]
		if known == nil {
			break
		}
	}
	if known != nil && known.handle.number == info.Ino {
		return known
	}
	directory := filepath.Dir(path)
	parent := m.find(directory)
	parent.scan(directory)
	return parent.names[filepath.Base(path)]
}

// size returns a file's current size.
func (p *inode) size() int64 { return p.handle.size() }

// read returns a file's contents from an offset on.
func (p *inode) read(from int64) []byte { return p.handle.appendFrom(nil, from) }

// change records that any bytes of a file may change.
func (p *inode) change() { p.changed, p.written = true, extent{} }

// overwrite records that a range of a file may change.
func (p *inode) overwrite(e extent) {
	switch {
	case !p.changed:
		p.changed, p.written = true, e
	case p.written != extent{}:
		p.written = extent{min(p.written.from, e.from), max(p.written.to, e.to)}
	}
}

// sync records that all bytes of a file are durable. Those before from already were.
func (p *inode) sync(from int64) {
	if e, size := p.written, int64(len(p.file.synced)); e != (extent{}) && e.to <= size && p.size() == size {
		p.handle.readAt(p.file.synced[e.from:e.to], e.from)
	} else {
		p.file.synced = p.handle.appendFrom(p.file.synced[:from], from)
	}
	p.changed, p.written = false, extent{}
}

// syncNames records that a directory's entries are durable.
func (p *inode) syncNames(path string) {
	p.scan(path)
	if !maps.Equal(p.durable, p.names) {
		p.durable = maps.Clone(p.names)
	}
}

// syncAll records that everything in a directory is durable, except for the contents of the files
// in but.
func (p *inode) syncAll(path string, but map[*inode]bool) {
	if p.file == nil {
		p.syncNames(path)
		for name, inside := range p.names { // any order: the entries are independent
			if inside.file == nil || inside.changed {
				inside.syncAll(path+"/"+name, but)
			}
		}
	} else if !but[p] {
		p.sync(0)
	}
}

// eachFile calls f for the files in a directory, in the order of their names.
func (p *inode) eachFile(f func(*inode)) {
	if p.file != nil {
		f(p)
		return
	}
	for _, name := range sortedKeys(p.names) {
		p.names[name].eachFile(f)
	}
}

// forget does what the kernel does after a failed fsync: it drops the dirty pages, so that reads
// return the synced bytes.
func (p *inode) forget(path string) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_TRUNC, 0)
	panicOnError(err)
	_, err = f.Write(p.file.synced)
	panicOnError(err)
	panicOnError(f.Close())
}

// panicOnError stops the simulation on an error that is not part of the test, such as an I/O error
// of the host.
func panicOnError(err error) {
	if err != nil {
		panic(err)
	}
}
