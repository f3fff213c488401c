package simulation

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Mirror stands beside a directory of real files and knows what a power loss would leave of it: the bytes of each file as of
// its last sync, and the names in each directory as of that one's. It is told of syncs; what happens in between it finds out
// by looking, at the latest when the broker's life ends. It outlives that, and lays the files out again for the next one.
//
// It panics where the machine that runs the simulation fails it.
type Mirror struct {
	path string // where the files are; empty while there are none
	top  *inode
	// injured is the id of the commit journal that was damaged last.
	injured uint64
}

// inode is a file or a directory, whatever it is called.
type inode struct {
	// handle keeps the operating system from giving a new file the identity of this one. Nil while it is not laid out.
	handle *handle
	// changed is set if a file's bytes may differ from the synced ones, so that a syncfs must read it.
	changed bool
	file    *file             // nil for a directory; its data and dirty are as of the last look
	names   map[string]*inode // of a directory, as of the last look
	// durable are the names as of the directory's last sync.
	durable map[string]*inode
}

func newMirror() *Mirror { return &Mirror{top: newDirectory()} }

func newDirectory() *inode { return &inode{names: map[string]*inode{}, durable: map[string]*inode{}} }

// demand stops a simulation that its machine has failed.
func demand(err error) {
	if err != nil {
		panic(err)
	}
}

// layOut makes real files, in a new directory.
func (m *Mirror) layOut(path string) {
	m.path = path
	m.top.layOut(path)
}

func (p *inode) layOut(path string) {
	if p.file != nil {
		p.handle, p.changed = createHandle(path, p.file.data), len(p.file.dirty) > 0
		return
	}
	demand(os.Mkdir(path, 0o750))
	for _, name := range sortedKeys(p.names) {
		p.names[name].layOut(filepath.Join(path, name))
	}
	p.handle = openHandle(path)
}

// leave removes the files of this life. What they held when they were captured stays known.
func (m *Mirror) leave() {
	if m.path == "" {
		return
	}
	m.top.release()
	demand(os.RemoveAll(m.path))
	m.path = ""
}

// release lets go of a file, or of a directory with all that is in it.
func (p *inode) release() {
	if p.handle != nil {
		p.handle.close()
		p.handle = nil
	}
	for _, inside := range p.names { // any order: nothing depends on it
		inside.release()
	}
}

// capture notes everything as it is at this moment: names, and the bytes of all files.
func (m *Mirror) capture() { m.top.capture(m.path) }

func (p *inode) capture(path string) {
	if p.file != nil {
		p.file.data = p.read(0)
		p.file.compare()
		return
	}
	p.look(path)
	for name, inside := range p.names { // any order: each is noted alone
		inside.capture(filepath.Join(path, name))
	}
}

// compare notes the pages in which the bytes differ from the synced ones.
func (f *file) compare() {
	clear(f.dirty)
	page := func(b []byte, n int) []byte {
		return b[min(n*pageSize, len(b)):min((n+1)*pageSize, len(b))]
	}
	for n := range (max(len(f.data), len(f.synced)) + pageSize - 1) / pageSize {
		if !bytes.Equal(page(f.data, n), page(f.synced, n)) {
			f.dirty[n] = true
		}
	}
}

// look notes the names in a directory. What has got another name is known again.
func (p *inode) look(path string) {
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

// spareFile is not mirrored: it is large, holds nothing, and wal creates it at every start.
const spareFile = "spare"

// differs reports whether a directory entry is not as it was at the last look.
func (p *inode) differs(e directoryEntry) bool {
	known := p.names[e.name]
	return known == nil || known.handle.number != e.number
}

// recognise finds the inode that a name leads to among those known, whatever their names were.
func (p *inode) recognise(e directoryEntry) *inode {
	if !p.differs(e) {
		return p.names[e.name]
	}
	for _, other := range p.names { // any order: one can be the same only
		if other.handle.number == e.number {
			return other
		}
	}
	return nil
}

// forgetUnsynced settles what a file or directory that has lost its name comes back with, if it does.
func (p *inode) forgetUnsynced() {
	if p.file != nil {
		p.file.data = slices.Clone(p.file.synced)
		clear(p.file.dirty)
	}
	for _, inside := range p.durable { // any order: each is settled alone
		inside.forgetUnsynced()
	}
}

// find returns what a path leads to; nil where that is not within the mirrored directory, or there is nothing. It looks at
// directories where the names known do not lead there.
func (m *Mirror) find(path string) *inode {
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
	demand(err)
	known := m.top
	for name := range strings.SplitSeq(rest, "/") {
		if known = known.names[name]; known == nil {
			break
		}
	}
	if known != nil && known.handle.number == info.Ino {
		return known
	}
	directory := filepath.Dir(path)
	parent := m.find(directory)
	parent.look(directory)
	return parent.names[filepath.Base(path)]
}

// size tells how long a file is now.
func (p *inode) size() int64 { return p.handle.size() }

// read returns what a file holds from a position on.
func (p *inode) read(from int64) []byte { return p.handle.appendFrom(nil, from) }

// sync notes that all bytes of a file are durable. Those in front of from are so already.
func (p *inode) sync(from int64) {
	p.file.synced, p.changed = p.handle.appendFrom(p.file.synced[:from], from), false
}

// syncNames notes that a directory's names are durable.
func (p *inode) syncNames(path string) {
	p.look(path)
	if !maps.Equal(p.durable, p.names) {
		p.durable = maps.Clone(p.names)
	}
}

// syncAll notes that everything in a directory is durable, but for the bytes of some files.
func (p *inode) syncAll(path string, but map[*inode]bool) {
	if p.file == nil {
		p.syncNames(path)
		for name, inside := range p.names { // any order: each is noted alone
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

// forget is what a kernel does after a failed sync: the pages are dropped, and reads show what the disk has.
func (p *inode) forget(path string) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_TRUNC, 0)
	demand(err)
	_, err = f.Write(p.file.synced)
	demand(err)
	demand(f.Close())
}
