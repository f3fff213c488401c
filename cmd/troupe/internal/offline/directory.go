package offline

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"troupe/cmd/troupe/broker"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/wal/directory"
)

// Open locks the directory of a stopped broker for a command, and lists its contents.
func Open(verb, dir string) (*directory.Offline, error) {
	open := func(path string) (*directory.Offline, error) { return directory.OpenOffline(path, HolderOf(verb)) }
	if verb == "log verify" || verb == "log dump" {
		open = directory.OpenReadOnly
	}
	o, err := open(dir)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil, fmt.Errorf(
			"directory %s does not exist; specify a broker's data directory (--data) or a replica directory in it",
			dir)
	case errors.Is(err, directory.ErrNoData):
		return nil, fmt.Errorf("%w; specify a broker's data directory (--data) or a replica directory in it", err)
	}
	return o, err
}

// HolderOf describes the command that holds a directory's lock, for the error that other processes
// get.
func HolderOf(verb string) string { return fmt.Sprintf("`troupe %s`, process %d", verb, os.Getpid()) }

// ApplyFrame applies a frame of the catalog's log to its state machine.
func ApplyFrame(machine *catalog.StateMachine, f directory.Stretch) {
	if f.Bad || f.Frame.Entry.Type != partitions.EntryBatch {
		return
	}
	if h, err := batch.ParseHeader(f.Frame.Entry.Payload); err == nil {
		machine.Apply(h.BaseOffset, f.Frame.Entry.Payload)
	}
}

// OpenDirectory opens the data directory of a stopped broker. It never creates one.
func OpenDirectory(verb, path string) (*directory.Directory, error) {
	o, err := Open(verb, path)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(o.Problem(), o.Close()); err != nil {
		return nil, fmt.Errorf("data directory %s: %w", path, err)
	}
	if absolute, err := filepath.Abs(path); err != nil || o.Data != absolute || o.Identity.Cluster == 0 {
		return nil, fmt.Errorf(
			"%s is not the data directory of a cluster member; specify the broker's --data directory", path)
	}
	d, err := directory.OpenDirectory(path, directory.Options{Holder: HolderOf(verb), Recovers: true})
	if err != nil {
		return nil, broker.CannotOpen(path, err)
	}
	return d, nil
}
