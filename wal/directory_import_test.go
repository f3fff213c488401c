package wal_test

import (
	"troupe/wal"
	"troupe/wal/directory"
	"troupe/wal/internal/fsys"
)

// init gives the tests inside package wal what they cannot import: see directory_fixture_test.go.
func init() {
	wal.Imported.OpenDirectory = openDirectory
	wal.Imported.OpenOffline, wal.Imported.OpenReadOnly = directory.OpenOffline, directory.OpenReadOnly
	wal.Imported.ClearReservations = func(d *wal.Directory) error {
		return d.DirectoryMethods.(*directory.Directory).SetReservations(nil)
	}
	wal.Imported.ErrOpen = directory.ErrOpen
}

func openDirectory(path string, o wal.Options, sys fsys.System) (d *wal.Directory, err error) {
	d = new(wal.Directory)
	d.DirectoryMethods, err = directory.OpenDirectory(path, directory.Options{
		SegmentBytes: o.SegmentBytes, AwakeLogs: o.AwakeLogs, Displaced: o.Displaced, Random: o.Random, Holder: o.Holder,
		SyncAllFrom: o.SyncAllFrom, NoSyncAll: o.NoSyncAll, JournalBytes: o.JournalBytes, JournalRecordBytes: o.JournalRecordBytes,
		OpenBytes: o.OpenBytes, Steps: o.Steps, Measure: o.Measure, Saturated: o.Saturated,
		Hooks: directory.Hooks{System: sys, Journal: o.TuneJournal, Opened: d.Opened},
	})
	return d, err
}
