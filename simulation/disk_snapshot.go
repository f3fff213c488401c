package simulation

import (
	"maps"
	"slices"
)

// snapshot copies the durable contents of the broker's disk, like a snapshot of its block device.
// restore replaces the disk with that copy. It may be called once, while the broker is down.
func (b *Broker) snapshot() (restore func()) {
	if b.world.realFiles {
		top := b.tracker.top.durableCopy()
		return func() {
			b.newDisk()
			b.tracker.top = top
		}
	}
	files := map[string]*file{}
	for name, f := range b.volume.durable { // any order: into a map
		files[name] = f.durableCopy()
	}
	return func() {
		b.newDisk()
		b.volume.files, b.volume.durable = files, maps.Clone(files)
	}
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
