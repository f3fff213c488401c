package directory

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal"
	"troupe/wal/internal/device"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/journal"
)

// Options configure a Directory. Zero fields take their defaults.
type Options struct {
	// SegmentBytes is the size at which a log begins a new segment file: 1 to 4 MiB. By default it
	// is 1.75 to 2 MiB, depending on the replica.
	SegmentBytes int
	// AwakeLogs returns how many logs may currently have files open, two files each. Above that,
	// the least recently written logs close theirs. If it is nil, there is no limit.
	AwakeLogs func() int
	// Displaced is called for each log that is closed for that reason. It may be nil.
	Displaced func()
	// Random draws the node id when the directory is new, and is required only then. It also draws the ids
	// of commit journals, so nothing else may use it while the directory is open.
	Random *rand.Rand
	// Holder describes the opener to operators: it appears in the error of any process that finds
	// the directory locked. Optional.
	Holder string
	// Recovers allows opening a directory with an unfinished catalog recovery, in order to finish
	// it.
	Recovers bool
	// Syncs is the max number of concurrent fsyncs. The default, 8, nearly saturates a disk.
	Syncs int
	// SyncAllFrom is the number of waiting files from which one syncfs replaces their fsyncs. The
	// default is 32 where syncfs can be trusted. Elsewhere, and if Steps is set, the default is
	// never to use syncfs.
	SyncAllFrom int
	// NoSyncAll disables syncfs, whatever SyncAllFrom says.
	NoSyncAll bool
	// JournalBytes bounds both files of the commit journal together. It is at least 64 KiB. The default
	// is 1/128 of the disk, from 2 to 128 MiB, or to 1 GiB while thousands of logs use it.
	JournalBytes int64
	// JournalRecordBytes is the max size of a commit that goes to the journal: 64 KiB by default.
	JournalRecordBytes int
	// JournalAge is how long a commit may be durable only in the journal before its log is synced in the
	// background: 30 s by default.
	JournalAge time.Duration
	// IndexCacheBytes bounds the memory for positions within closed segments: 16 MiB by default.
	IndexCacheBytes int
	// OpenBytes bounds the memory of the segments that are read while logs are opened and replayed: 256 MiB by default.
	OpenBytes int
	// Steps, if it is set, intercepts every storage step.
	Steps wal.Steps
	// Measure, if it is set, replaces the file system's own figures of its space. It is for simulations.
	Measure func() partitions.Space
	// Saturated, if it is set, decides at each TickJournal whether the device lacks bandwidth. It is for
	// simulations.
	Saturated func() bool
	// Hooks is for tests.
	Hooks Hooks

	system fsys.System // set by OpenDirectory
}

// Hooks let the tests of package wal crash a directory and reach what its logs share. Any field may be nil.
type Hooks struct {
	// System replaces the disk, unless Options.Steps is set.
	System fsys.System
	// Journal changes the configuration of the commit journal.
	Journal func(*journal.Config)
	// Opened is called before OpenDirectory returns a directory.
	Opened func(lock *os.File, j *journal.Journal, shared *wal.Shared)
}

// disk returns the system that does a directory's storage operations.
func (o *Options) disk() fsys.System {
	switch {
	case o.Steps != nil:
		return fsys.WithSteps(o.Steps)
	case o.Hooks.System != nil:
		return o.Hooks.System
	}
	return fsys.Disk{}
}

// segmentBytes returns the segment size of a replica. The partitions of a topic often grow at one rate.
// With one size, they would all sync a full segment at the same moment, and queue at the device.
func (d *Directory) segmentBytes(r id.Replica) int {
	if !d.staggered {
		return d.options.SegmentBytes
	}
	return format.DefaultSegmentBytes - int(spread(r)*format.DefaultSegmentBytes/8)
}

// spread maps consecutive ids evenly to [0, 1), by Fibonacci hashing.
func spread(r id.Replica) float64 { return float64(uint32(r)*0x9e3779b9) / (1 << 32) }

// Directory is a broker's data directory:
//
//	lock                        held while the directory is open
//	identity                    node, cluster, incarnation, epoch
//	journal-0, journal-1        the commit journal, while a broker runs and after a crash: wal/internal/format/journal.go
//	journal-marked-<id>         while a damaged journal is kept: wal/internal/journal/damaged.go
//	register                    every replica id ever created here
//	lives                       the last seen start of every other broker: peer_starts.go
//	reservations                the incarnations that other brokers have reserved: reservations.go
//	founded, fenced, refused    decisions about the whole directory: markers.go
//	scrub                       how far the logs have been verified: scrub_progress.go
//	spare                       space reserved for freeing a full disk: wal/internal/fsys/spare.go
//	spare-inodes/               inodes reserved for the same: wal/internal/fsys/spare_inodes.go
//	secret                      used for logins if the cluster has no secret: secret.go
//	replicas/t7-p0-r12/         one replica's log: topic id, partition, replica id
//	    hardstate               term, vote, commit and durable index
//	    checkpoint-<index>      the newest, and the initial one until there is a base
//	    base-<index>            what the log continues from, after a DropFront or a snapshot
//	    snapshot-<index>        a snapshot that is being installed
//	    <first index>           segments
//	    index                   offset and time bounds of the closed segments: wal/index_record.go
//	    terms                   the first entry of each term: wal/terms_file.go
//	aside/t7-p0-r12-1/          old files, kept for the operator to delete: wal/internal/offline/repair.go, epoch.go
//	aside/journal-0-1           the last damaged journals: wal/internal/journal/damaged.go
//	aside/*-abandoned-<time>/   a replica that a recovery abandoned, kept for a while: abandoned.go
//
// It is safe for concurrent use.
type Directory struct {
	path         string
	options      Options
	lock         *os.File
	spare        *fsys.Spare
	shared       *wal.Shared
	creations    *creations
	journal      *journal.Journal
	pacer        *device.Pacer
	device       device.Monitor
	staggered    bool              // logs have different segment sizes
	namesDurable bool              // all names that an earlier process created are durable
	replayed     journal.Recovered // set while the directory is opened

	abandoned  abandonedLogs
	background backgroundCalls

	mu         sync.Mutex
	closed     bool                // once set, open stays empty
	creating   map[id.Replica]bool // replicas that are being created
	fresh      map[id.Replica]bool // replicas that this process created and has not opened yet
	opened     map[id.Replica]bool // replicas that this process has opened at least once
	identity   wal.Identity
	register   *register
	peerStarts map[id.Node]PeerStart // nil until Met is called
	open       map[id.Replica]bool   // logs open now, or being opened or removed
	// failures has the logs for which a write or fsync failed, while open or while being opened.
	failures map[id.Replica]wal.Failure

	// storedMu orders writes of the identity file. It is taken after mu, or alone.
	storedMu sync.Mutex
	stored   wal.Identity // stored is identity with the highest reserved incarnation, and the journal's state.
}

// OpenDirectory opens or creates a data directory, locks it against other processes, and increments
// its incarnation. A relative path stays valid only while the process keeps its working directory.
//
// The error unwraps to ErrLocked if the directory is already open, to ErrOwner if a file is
// inaccessible, to ErrRecovering if a catalog recovery is unfinished, to partitions.ErrDamaged if
// the identity or the register is missing or unreadable, and to partitions.ErrNewer if a newer
// version wrote it.
func OpenDirectory(path string, options Options) (*Directory, error) {
	staggered := options.SegmentBytes == 0
	if staggered {
		options.SegmentBytes = format.DefaultSegmentBytes
	}
	options.system = options.disk()
	if err := os.MkdirAll(path, 0o750); err != nil {
		return nil, err
	}
	if err := fsys.CheckAccess(path); err != nil {
		return nil, err
	}
	d := &Directory{
		path: path, options: options, spare: fsys.NewSpare(path),
		open: make(map[id.Replica]bool), creating: make(map[id.Replica]bool), fresh: make(map[id.Replica]bool), failures: make(map[id.Replica]wal.Failure),
		opened: make(map[id.Replica]bool),
	}
	d.pacer, d.staggered = device.NewPacer(), staggered
	d.shared = wal.NewShared(wal.SharedLimits{
		AwakeLogs: options.AwakeLogs, Displaced: options.Displaced, IndexCacheBytes: options.IndexCacheBytes, OpenBytes: options.OpenBytes,
	})
	var err error
	if d.lock, err = fsys.LockDirectory(path, options.Holder); err != nil {
		return nil, err
	}
	sys, err := fsys.NewGrouped(options.system, d.lock, d.spare, fsys.GroupOptions{
		Syncs: options.Syncs, SyncAllFrom: options.SyncAllFrom, NoSyncAll: options.NoSyncAll,
	})
	if err != nil {
		return nil, errors.Join(err, fsys.Unlock(d.lock))
	}
	if d.creations, err = newCreations(sys, d.replicas(), d.lock.Name()); err != nil {
		return nil, errors.Join(err, fsys.Unlock(d.lock))
	}
	d.options.system = sys
	space, err := d.measure()
	d.journal = journal.New(d.journalConfig(options.system, space.Total))
	if options.system == (fsys.Disk{}) {
		number, _ := fsys.DeviceOf(d.lock) // device 0 has no counters
		d.device.Path = device.StatPath(number)
	}
	if err == nil && space.Free < fsys.StartBytes {
		d.spare.Release(fsys.StartBytes, fsys.SpareBytes/2)
	}
	d.namesDurable = d.creations.file != nil && d.creations.syncAll() == nil
	d.spare.SetStarting(true)
	if options.Measure == nil {
		d.spare.InspectDisk()
	}
	if err := d.load(); err != nil {
		_ = fsys.Unlock(d.lock)
		d.creations.close()
		if d.register != nil && d.register.file != nil {
			d.register.file.Close()
		}
		return nil, fmt.Errorf("data directory %s: %w", path, err)
	}
	d.spare.SetStarting(false)
	_, _ = d.Space() // later calls report the error
	if options.Hooks.Opened != nil {
		options.Hooks.Opened(d.lock, d.journal, d.shared)
	}
	return d, nil
}

// load reads the identity and the register. A new directory gets its identity last, so one without
// it never had a replica.
func (d *Directory) load() error {
	sys := d.options.system
	if _, err := fsys.RemoveUnfinished(d.path); err != nil {
		return err
	}
	b, err := os.ReadFile(filepath.Join(d.path, format.IdentityName))
	switch {
	case errors.Is(err, os.ErrNotExist):
		if err := d.create(); err != nil {
			return err
		}
	case err != nil:
		return err
	default:
		if d.identity, err = format.ParseIdentity(b); err != nil {
			return fmt.Errorf("%s: %w", format.IdentityName, err)
		}
		d.stored.Journal, d.identity.Journal = d.identity.Journal, wal.JournalState{}
	}
	if d.identity.Recovering && !d.options.Recovers {
		return ErrRecovering
	}
	d.register, err = openRegister(sys, d.path)
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("the list of this broker's replicas (the file `register`) is missing: %w",
			partitions.ErrDamaged)
	}
	if err != nil {
		return err
	}
	d.creations.register = d.register.add
	next := d.identity
	next.Incarnation++
	if err := d.setIdentity(next); err != nil {
		return err
	}
	if err := d.sweep(); err != nil {
		return err
	}
	return d.recoverJournal()
}

// create initializes a new directory, except for the identity file.
func (d *Directory) create() error {
	sys := d.options.system
	if b, err := os.ReadFile(filepath.Join(d.path, format.RegisterName)); err == nil && len(b) > 0 {
		return fmt.Errorf("replicas are registered, but the identity file is missing: %w", partitions.ErrDamaged)
	}
	if d.options.Random == nil {
		return errors.New("Options.Random is required to generate the node id of a new data directory")
	}
	if err := fsys.MakeDirectory(d.replicas()); err != nil {
		return err
	}
	if err := fsys.ReplaceFile(sys, filepath.Join(d.path, format.RegisterName), nil); err != nil {
		return err
	}
	if err := sys.SyncDirectory(filepath.Dir(d.path)); err != nil {
		return err
	}
	d.identity = wal.Identity{Node: id.NewNode(d.options.Random)}
	return nil
}

// sweep finishes removals that a crash interrupted.
func (d *Directory) sweep() error {
	if _, err := fsys.RemoveUnfinished(d.replicas()); err != nil {
		return err
	}
	if d.finishAbandoning() != nil {
		return nil // delete nothing; the broker repeats Abandon, which reports the error
	}
	for _, r := range d.register.ids {
		if r.Removed {
			if err := os.RemoveAll(d.replica(r.Partition, r.Replica)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (d *Directory) setIdentity(i wal.Identity) error {
	d.storedMu.Lock()
	defer d.storedMu.Unlock()
	stored := i
	stored.Journal = d.stored.Journal
	if err := d.storeIdentity(stored); err != nil {
		return err
	}
	d.identity = i
	return nil
}

func (d *Directory) replicas() string { return filepath.Join(d.path, format.ReplicasName) }

func (d *Directory) replica(p id.Partition, r id.Replica) string {
	return filepath.Join(d.replicas(), format.ReplicaName(p, r))
}

// Identity returns the directory's identity.
func (d *Directory) Identity() wal.Identity {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.identity
}

// SetCluster durably assigns the directory to a cluster and an epoch. Once they are set, it returns
// an error for any others: the cluster never changes, and the epoch changes only as described in
// epoch.go.
func (d *Directory) SetCluster(c id.Cluster, e id.Epoch) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	next := d.identity
	switch {
	case next.Cluster == c && next.Epoch == e:
		return nil
	case next.Cluster == 0:
		next.Cluster, next.Epoch = c, e
		return d.setIdentity(next)
	}
	return fmt.Errorf("data directory %s belongs to cluster %v (epoch %v) and cannot join cluster %v (epoch %v); "+
		"use an empty directory",
		d.path, next.Cluster, next.Epoch, c, e)
}

// SetFeatureLevel allows the formats up to the given feature level of the cluster, also for logs
// that are already open. It does no I/O, and ignores a level that is lower than an earlier one.
func (d *Directory) SetFeatureLevel(l id.Level) { d.shared.SetFeatureLevel(l) }

// MakeRoom closes the files of logs until at most Options.AwakeLogs have any open. Call it before
// opening other files.
func (d *Directory) MakeRoom() { d.shared.MakeRoom() }

// Registered reports whether a replica was ever created here, even if it was removed since. After
// CompactRegister, it is also true for older ids that can no longer be created.
func (d *Directory) Registered(r id.Replica) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, ok := d.register.find(id.Partition{}, r)
	return ok
}

// Replicas returns the replicas of a partition that were created here and not removed, in ascending order.
func (d *Directory) Replicas(p id.Partition) []id.Replica {
	d.mu.Lock()
	defer d.mu.Unlock()
	var all []id.Replica
	for r, found := range d.register.ids { // any order: sorted below
		if found.Partition == p && !found.Removed {
			all = append(all, r)
		}
	}
	slices.Sort(all)
	return all
}

// Held returns every replica that was created here and not removed, with its partition.
func (d *Directory) Held() map[id.Replica]id.Partition {
	d.mu.Lock()
	defer d.mu.Unlock()
	held := make(map[id.Replica]id.Partition, len(d.register.ids))
	for r, found := range d.register.ids { // any order: into a map
		if !found.Removed {
			held[r] = found.Partition
		}
	}
	return held
}

// backgroundCalls tracks the calls that change a directory without an open log. Their callers
// do not wait for them, and after Close the files may belong to another opening.
type backgroundCalls struct {
	mu      sync.Mutex
	stopped bool // once set, running only decreases
	running sync.WaitGroup
}

// begin reports whether a call may change the directory. If so, it must call end afterwards.
func (b *backgroundCalls) begin() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.stopped {
		b.running.Add(1)
	}
	return !b.stopped
}

func (b *backgroundCalls) end() { b.running.Done() }

// stop rejects further calls, and waits for those that have begun.
func (b *backgroundCalls) stop() {
	b.mu.Lock()
	b.stopped = true
	b.mu.Unlock()
	b.running.Wait()
}

// Close releases the directory. Every log must have been closed: otherwise it returns an error that
// unwraps to ErrOpen. It waits for running calls of Space, CompactRegister, SaveScrubProgress,
// Abandoned and DeleteAbandoned. Later calls of these, and of Open, change no file.
func (d *Directory) Close() error {
	d.mu.Lock()
	open := len(d.open)
	d.closed = open == 0
	d.mu.Unlock()
	if open > 0 {
		return fmt.Errorf("cannot close data directory %s with %d open logs: %w", d.path, open, ErrOpen)
	}
	d.background.stop() // without mu, which those calls take
	d.mu.Lock()
	defer d.mu.Unlock()
	d.journal.Close()
	return errors.Join(d.register.file.Close(), d.creations.close(), fsys.Unlock(d.lock))
}
