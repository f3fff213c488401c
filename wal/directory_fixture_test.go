package wal

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/journal"
	"troupe/wal/internal/offline"
)

// The tests of a log need its private state, and a real data directory around it. They cannot import
// package directory, which imports this one, so directory_import_test.go fills in Imported.

// Imported has what the tests use of package directory.
var Imported struct {
	OpenDirectory     func(path string, o Options, sys fsys.System) (*Directory, error)
	OpenOffline       func(path, holder string) (*offline.Offline, error)
	OpenReadOnly      func(path string) (*offline.Offline, error)
	ClearReservations func(*Directory) error
	ErrOpen           error
}

// Options has those fields of directory.Options that the tests set.
type Options struct {
	SegmentBytes       int
	AwakeLogs          func() int
	Displaced          func()
	Random             *rand.Rand
	Holder             string
	SyncAllFrom        int
	NoSyncAll          bool
	JournalBytes       int64
	JournalRecordBytes int
	OpenBytes          int
	Steps              Steps
	Measure            func() partitions.Space
	Saturated          func() bool
	TuneJournal        func(*journal.Config)

	system fsys.System // nil for the real one
}

// DirectoryMethods has those methods of directory.Directory that the tests call.
type DirectoryMethods interface {
	Create(id.Partition, id.Replica, *partitions.Checkpoint, partitions.HardState) error
	Open(id.Partition, id.Replica) (partitions.Log, error)
	Salvage(id.Partition, id.Replica) (partitions.Log, []partitions.Hole, error)
	Remove(id.Partition, id.Replica) error
	Abandon(id.Partition, id.Replica, id.Timestamp) (string, error)
	Abandoned() ([]partitions.AbandonedLog, error)
	Adopt(e id.Epoch, catalog id.Partition) (aside []string, err error)
	SetFeatureLevel(id.Level)
	MakeRoom()
	Space() (partitions.Space, error)
	UseJournal(run func(job func()), report func(error))
	TickJournal(now time.Duration)
	JournalStats() JournalStats
	JournalDamage() error
	ReplayErrors() []error
	Close() error
}

// Directory is an open directory.Directory, with the parts that its hooks reveal.
type Directory struct {
	DirectoryMethods
	path    string
	lock    *os.File
	journal *journal.Journal
	shared  *Shared
}

// Opened is for directory.Hooks.
func (d *Directory) Opened(lock *os.File, j *journal.Journal, shared *Shared) {
	d.lock, d.journal, d.shared = lock, j, shared
}

func openDirectory(path string, o Options) (*Directory, error) {
	d, err := Imported.OpenDirectory(path, o, o.system)
	if err != nil {
		return nil, err
	}
	d.path = path
	return d, nil
}

func (d *Directory) replicas() string { return filepath.Join(d.path, format.ReplicasName) }

func (d *Directory) replica(p id.Partition, r id.Replica) string {
	return filepath.Join(d.replicas(), format.ReplicaName(p, r))
}

// stored returns the content of the identity file.
func (d *Directory) stored(t testing.TB) Identity {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(d.path, format.IdentityName))
	must(t, err)
	identity, err := format.ParseIdentity(b)
	must(t, err)
	return identity
}
