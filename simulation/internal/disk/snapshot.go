package disk

import (
	"maps"
	"slices"
)

// Snapshot copies the durable contents of the drive, like a snapshot of its block device. restore
// puts that copy on the drive. It may be called once, right after Wipe.
func (d *Drive) Snapshot() (restore func()) {
	if d.realFiles {
		top := d.tracker.top.durableCopy()
		return func() { d.tracker.top = top }
	}
	files := map[string]*file{}
	for name, f := range d.volume.durable { // any order: into a map
		files[name] = f.durableCopy()
	}
	return func() { d.volume.files, d.volume.durable = files, maps.Clone(files) }
}

func (f *file) durableCopy() *file {
	return &file{data: slices.Clone(f.synced), synced: slices.Clone(f.synced), dirty: map[int]bool{}}
}

func (p *inode) durableCopy() *inode {
	if p.file != nil {
		return &inode{file: p.file.durableCopy()}
	}
	c := newDirectory()
	for name, inside := range p.durable { // any order: into a map
		c.names[name] = inside.durableCopy()
	}
	c.durable = maps.Clone(c.names)
	return c
}
