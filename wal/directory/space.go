package directory

import (
	"troupe/partitions"
	"troupe/wal/internal/fsys"
)

// Space returns the disk space available to this user, which inodes or a quota may limit. If plenty
// is free, it also restores the spare.
func (d *Directory) Space() (partitions.Space, error) {
	if !d.background.begin() {
		return d.measure()
	}
	defer d.background.end()
	s, err := d.usableSpace()
	if err != nil {
		return s, err
	}
	d.journal.SetFree(s.Free)
	d.spare.Measured(s.Free, d.journal.SpareBytes())
	if d.options.Measure == nil {
		d.spare.RestoreInodes()
	}
	return s, nil
}

// usableSpace measures the space for new segments.
func (d *Directory) usableSpace() (partitions.Space, error) {
	if d.options.Measure != nil {
		return d.options.Measure(), nil
	}
	return d.spare.UsableSpace()
}

// measure measures only the blocks, which is what existing files need to grow.
func (d *Directory) measure() (partitions.Space, error) {
	if d.options.Measure != nil {
		return d.options.Measure(), nil
	}
	return fsys.MeasureDisk(d.path)
}
