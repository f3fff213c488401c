package offline

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// ErrNoData means that a path is neither a data directory nor a replica's directory.
var ErrNoData = errors.New("wal: no Troupe data found")

// Offline is a data directory, or one replica's directory, on which no broker is running. Its logs
// can be inspected, and repaired unless it was opened with OpenReadOnly.
type Offline struct {
	// Data is the locked data directory. It is "" for a replica's directory outside one, such as a
	// copy.
	Data string
	// Identity and Register are the data directory's; their errors unwrap to partitions.ErrDamaged, partitions.ErrNewer or
	// os.ErrNotExist.
	Identity    format.Identity
	IdentityErr error
	Register    []format.Registration
	RegisterErr error
	// Replicas are those under the opened path, ordered by partition and replica. All are those of
	// the whole data directory.
	Replicas, All []Stored

	lock     *os.File // nil if a read-only directory has no lock file
	readOnly bool
	sys      fsys.System
	logs     Logs
	// journal is nil if there is none, or once it was replayed into all logs.
	journal *format.JournalContents
	// unreplayed is nil until the journal was replayed, and then has the logs for which that failed.
	unreplayed map[id.Replica]error
}

// Stored is one replica's directory.
type Stored struct {
	Path      string
	Partition id.Partition // topic 0 if neither the name nor the register identifies it
	Replica   id.Replica
	// Registered is set if the register lists the replica, and Missing if it does but the directory
	// is gone.
	Registered, Missing bool
}

// String returns the standard name of the replica's directory.
func (s Stored) String() string { return format.ReplicaName(s.Partition, s.Replica) }

// Logs is what only an open log can do.
type Logs interface {
	// Reopen opens the log in a directory, which repairs a torn write, and closes it.
	Reopen(sys fsys.System, directory string, owner id.Replica) (partitions.Recovered, error)
	// CreateCompacted begins a compacted segment in a log's directory.
	CreateCompacted(sys fsys.System, directory string) (compaction.TempFile, error)
	// VerifyAborted returns the first file of aborted ranges above trimmed that c lists and that fails.
	VerifyAborted(directory string, c *partitions.Checkpoint, trimmed id.Index) (name string, err error)
	// InferRequiredEnd returns the compacted end that a log without a base checkpoint relies on.
	InferRequiredEnd(directory string, owner id.Replica, names []string, newest *partitions.Checkpoint) (id.Offset, error)
}

// Open implements [troupe/wal/directory.OpenOffline] and, if readOnly is set, [troupe/wal/directory.OpenReadOnly].
func Open(sys fsys.System, logs Logs, path, holder string, readOnly bool) (*Offline, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(path); err != nil {
		return nil, err
	}
	o := &Offline{sys: sys, logs: logs, readOnly: readOnly}
	alone := !fsys.HasAnyFile(path, format.IdentityName, format.RegisterName, format.ReplicasName)
	data := path
	if alone {
		data = filepath.Dir(filepath.Dir(path))
		if !fsys.HasAnyFile(path, format.HardStateName) && len(fsys.SegmentsIn(path)) == 0 {
			return nil, fmt.Errorf("%s: %w: expected a data directory (with the files %s and %s) or a replica "+
				"directory (with the file %s)",
				path, ErrNoData, format.IdentityName, format.RegisterName, format.HardStateName)
		}
	}
	// No broker uses the files in aside/, and neither the register nor the journal describes them.
	aside := readOnly && filepath.Base(filepath.Dir(path)) == format.AsideName
	if fsys.HasAnyFile(data, format.IdentityName, format.RegisterName) && !aside || !alone {
		if err := o.claim(data, holder); err != nil {
			return nil, err
		}
	}
	if o.Data != "" {
		err = errors.Join(o.list(), o.readJournal())
	}
	o.Replicas = o.All
	if alone && err == nil {
		err = o.listOne(path)
	}
	if err != nil {
		return nil, errors.Join(err, o.Close())
	}
	return o, nil
}

// claim locks a data directory and reads its identity and register.
func (o *Offline) claim(data, holder string) error {
	take := func() (*os.File, string, error) { return fsys.TakeLock(data, holder) }
	if o.readOnly {
		take = func() (*os.File, string, error) { return fsys.TakeSharedLock(data) }
	}
	lock, held, err := take()
	if errors.Is(err, fsys.ErrLocked) {
		return fmt.Errorf("%s: %w%s; stop that process first: logs can only be inspected or repaired offline",
			data, err, held)
	}
	if err != nil {
		return err
	}
	o.Data, o.lock = data, lock
	b, err := os.ReadFile(filepath.Join(data, format.IdentityName))
	if err == nil {
		o.Identity, err = format.ParseIdentity(b)
	}
	o.IdentityErr = err
	b, err = os.ReadFile(filepath.Join(data, format.RegisterName))
	if err == nil {
		o.Register, err = format.ParseRegister(b)
	}
	o.RegisterErr = err
	return nil
}

// registered returns the register's last record for r. ok is false if there is none.
func (o *Offline) registered(r id.Replica) (last format.Registration, ok bool) {
	for _, record := range o.Register {
		if record.Replica == r {
			last, ok = record, true
		}
	}
	return last, ok
}

// list finds all replicas: the registered ones, and directories that are not in the register.
func (o *Offline) list() error {
	names, err := fsys.NamesIn(filepath.Join(o.Data, format.ReplicasName))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	for _, name := range names {
		if p, r, ok := format.ParseReplicaName(name); ok {
			o.store(Stored{Path: filepath.Join(o.Data, format.ReplicasName, name), Partition: p, Replica: r})
		}
	}
	for _, record := range o.Register {
		name := format.ReplicaName(record.Partition, record.Replica)
		if last, _ := o.registered(record.Replica); last == record && !record.Removed && !slices.Contains(names, name) {
			o.store(Stored{
				Path: filepath.Join(o.Data, format.ReplicasName, name), Partition: record.Partition, Replica: record.Replica, Missing: true,
			})
		}
	}
	slices.SortFunc(o.All, func(a, b Stored) int {
		return cmp.Or(cmp.Compare(a.Partition.Topic, b.Partition.Topic), cmp.Compare(a.Partition.Number, b.Partition.Number),
			cmp.Compare(a.Replica, b.Replica))
	})
	return nil
}

// store adds a replica to o.All, unless it was removed. The broker deletes the leftovers of those
// at its next start.
func (o *Offline) store(s Stored) {
	last, known := o.registered(s.Replica)
	if known && last.Removed {
		return
	}
	s.Registered = known && last.Partition == s.Partition
	o.All = append(o.All, s)
}

// listOne selects the replica whose directory was opened. A copy may have another name, and is then
// identified by its hard state.
func (o *Offline) listOne(path string) error {
	s := Stored{Path: path}
	var ok bool
	if s.Partition, s.Replica, ok = format.ParseReplicaName(filepath.Base(path)); !ok {
		b, err := os.ReadFile(filepath.Join(path, format.HardStateName))
		if err != nil {
			return err
		}
		slot, err := format.ParseSlots(b)
		if err != nil {
			return fmt.Errorf("%s: cannot identify the replica from the directory name or its %s file: %w",
				path, format.HardStateName, err)
		}
		s.Replica = slot.Replica
	}
	last, known := o.registered(s.Replica)
	if known && last.Removed {
		return fmt.Errorf("%s: %w; the replica's files are no longer needed", path, format.ErrRemoved)
	}
	s.Registered = known && last.Partition == s.Partition
	o.Replicas = []Stored{s}
	return nil
}

// Close unlocks the data directory.
func (o *Offline) Close() error {
	if o.lock == nil {
		return nil
	}
	return fsys.Unlock(o.lock)
}

// Problem returns the error in the identity or the register that keeps a broker from starting, or
// nil.
func (o *Offline) Problem() error {
	switch {
	case o.Data == "":
		return nil
	case o.IdentityErr != nil:
		return fmt.Errorf("%s: %w", format.IdentityName, missing(o.IdentityErr))
	case o.RegisterErr != nil:
		return fmt.Errorf("%s: %w", format.RegisterName, missing(o.RegisterErr))
	}
	return nil
}

// missing converts os.ErrNotExist to partitions.ErrDamaged.
func missing(err error) error {
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("the file is missing: %w", partitions.ErrDamaged)
	}
	return err
}
