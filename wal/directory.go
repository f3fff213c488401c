package wal

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Options open a Directory. Zero fields take their defaults.
type Options struct {
	// SegmentBytes is the size at which a log begins a new segment file: 1 to 4 MiB, by default 2 MiB.
	SegmentBytes int
	// AwakeLogs tells how many logs may hold files open now, each two; above it those that were written to longest ago rest.
	// nil: any number may.
	AwakeLogs func() int
	// AwakeBytes has no effect.
	//
	// Deprecated: Open logs keep no segments in memory.
	AwakeBytes int64
	// Displaced is called for each log that is closed for that reason. It may be nil.
	Displaced func()
	// Random draws the node id when the directory is new, and is required only then. It also draws the ids
	// of commit journals, so nothing else may use it while the directory is open.
	Random *rand.Rand
	// Holder says, for people, who opens the directory: whoever finds it locked is told. Optional.
	Holder string
	// Recovers opens the directory also where the recovery of the cluster's catalog is not finished: to finish it.
	Recovers bool
	// Syncs is how many fsyncs run at the same time: 8 by default, which is nearly all that a disk does.
	Syncs int
	// SyncAllFrom is how many files that wait are made durable by a syncfs instead. By default 32, where its result can be
	// trusted; elsewhere, and below Steps, there is none.
	SyncAllFrom int
	// JournalBytes bounds both files of the commit journal together. It is at least 64 KiB. The default
	// is 1/128 of the disk, from 2 to 128 MiB.
	JournalBytes int64
	// JournalRecordBytes is the max size of a commit that goes to the journal: 64 KiB by default.
	JournalRecordBytes int
	// JournalAge is how long a commit may be durable only in the journal before its log is synced in the
	// background: 30 s by default.
	JournalAge time.Duration
	// Steps sees every storage step. Nil: nobody does.
	Steps Steps
	// Measure, if it is set, replaces the file system's own figures of its space. It is for simulations.
	Measure func() partitions.Space

	system system // nil for the real one
}

const defaultSegmentBytes = 2 << 20

// Directory is a broker's data directory:
//
//	lock                        held while the directory is open
//	identity                    node, cluster, incarnation, epoch
//	journal-0, journal-1        the commit journal, while a broker runs and after a crash: journal_format.go
//	journal-marked-<id>         while a damaged journal is kept: journal_damaged.go
//	register                    every replica id ever started here
//	lives                       in which start every other broker was met last
//	reservations                the incarnations that other brokers have reserved: reservations.go
//	founded, fenced, refused    decisions about the whole directory: markers.go
//	spare                       room for what frees a full disk: spare.go
//	secret                      for who logs in, where the cluster has none: secret.go
//	replicas/t7-p0-r12/         one replica's log: topic id, partition, replica id
//	    hardstate               term, vote, commit and durable index
//	    checkpoint-<index>      the newest, and the one from birth until there is a base
//	    base-<index>            what the log continues from, once its front was dropped or a snapshot replaced it
//	    snapshot-<index>        one that is being installed
//	    <first index>           segments
//	    index                   offset and time bounds of the closed segments: index_record.go
//	aside/t7-p0-r12-1/          what a repair found or another epoch left, kept for its owner to delete: offline_repair.go, epoch.go
//
// Its methods may be called by any number of goroutines.
type Directory struct {
	path    string
	options Options
	lock    *os.File
	spare   spare
	awake   *awakeLogs
	births  *births
	level   featureLevel
	journal *journal
	settled bool // whatever name an earlier process gave is durable
	// journalDamage and replayErrors are set while the directory is opened: see JournalDamage and ReplayErrors.
	journalDamage error
	replayErrors  []error

	indexCache indexCache

	mu         sync.Mutex
	making     map[id.Replica]bool // ids that begin now
	fresh      map[id.Replica]bool // ids that began in this process and were not opened since
	identity   Identity
	register   *register
	peerStarts map[id.Node]PeerStart // nil before Met was asked
	open       map[id.Replica]bool   // logs open now, or being opened or removed
	// doubts remembers logs that saw a write or fsync fail, in use or while they opened.
	doubts map[id.Replica]doubt

	// storedMu orders writes of the identity file. It is taken after mu, or alone.
	storedMu sync.Mutex
	stored   Identity // stored is identity with the highest reserved incarnation, and the journal's state.
}

// OpenDirectory opens a data directory, or makes it where there is none, locks it against other processes, and counts its
// incarnation up. It returns an error that unwraps to ErrLocked when somebody has it open, to ErrOwner, to ErrRecovering while a recovery
// there is unfinished, to partitions.ErrDamaged when identity or register are missing or cannot be read, and to
// partitions.ErrNewer when a newer program wrote it. A path that is not absolute means the same only as long as the process does
// not change its working directory.
func OpenDirectory(path string, options Options) (*Directory, error) {
	if options.SegmentBytes == 0 {
		options.SegmentBytes = defaultSegmentBytes
	}
	switch {
	case options.Steps != nil:
		options.system = stepwise{options.Steps}
	case options.system == nil:
		options.system = disk{}
	}
	if err := os.MkdirAll(path, 0o750); err != nil {
		return nil, err
	}
	if err := checkAccess(path); err != nil {
		return nil, err
	}
	d := &Directory{
		path: path, options: options, spare: spare{path: filepath.Join(path, spareName)}, awake: newAwakeLogs(&options),
		open: make(map[id.Replica]bool), making: make(map[id.Replica]bool), fresh: make(map[id.Replica]bool), doubts: make(map[id.Replica]doubt),
	}
	d.indexCache.maxBytes = indexCacheBytes
	var err error
	if d.lock, err = lockDirectory(path, options.Holder); err != nil {
		return nil, err
	}
	group, err := newGroup(&options, d.lock)
	if err != nil {
		return nil, errors.Join(err, d.lock.Close())
	}
	sys := &grouped{options.system, group}
	if d.births, err = newBirths(sys, d.replicas(), d.lock.Name()); err != nil {
		return nil, errors.Join(err, d.lock.Close())
	}
	d.options.system = sys
	space, err := d.measure()
	d.journal = newJournal(d, options.system, space.Total)
	if err == nil && space.Free < startBytes {
		d.spare.cut(startBytes, spareBytes/2)
	}
	d.settled = d.births.file != nil && d.births.syncAll() == nil
	if err := d.load(); err != nil {
		d.lock.Close()
		d.births.close()
		if d.register != nil && d.register.file != nil {
			d.register.file.Close()
		}
		return nil, fmt.Errorf("data directory %s: %w", path, err)
	}
	_, _ = d.Space() // who asks again is told the error
	return d, nil
}

// lockDirectory takes the lock that the operating system releases when the process ends, however it ends, and notes who
// holds it.
func lockDirectory(path, holder string) (*os.File, error) {
	f, held, err := takeLock(path, holder)
	if errors.Is(err, ErrLocked) && held == heldByReader {
		return nil, fmt.Errorf("%s: %w: a command is reading it%s; wait for that command to finish", path, err, held)
	}
	if errors.Is(err, ErrLocked) {
		return nil, fmt.Errorf("%s: %w: another broker is running on it%s; stop that broker, or "+
			"choose another directory", path, err, held)
	}
	return f, err
}

// heldByReader describes the holder of a shared lock.
const heldByReader = " (`troupe log verify` or `troupe log dump`)"

// takeLock is lockDirectory that leaves it to the caller to say what to do about ErrLocked; held is the note of who holds it.
func takeLock(path, holder string) (lock *os.File, held string, err error) {
	name := filepath.Join(path, lockName)
	f, err := os.OpenFile(name, os.O_CREATE|os.O_RDWR, 0o640)
	if err != nil {
		return nil, "", err
	}
	if err := keepOwner(name); err != nil {
		return nil, "", errors.Join(err, f.Close())
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		defer f.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			if unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB) == nil { // readers leave no note
				return nil, heldByReader, ErrLocked
			}
			return nil, heldBy(f), ErrLocked
		}
		return nil, "", fmt.Errorf("cannot lock %s: %w", path, err)
	}
	// The note is a courtesy to people: that it cannot be written is no reason not to start.
	if f.Truncate(0) == nil {
		_, _ = f.WriteAt([]byte(holder), 0)
	}
	return f, "", nil
}

// takeSharedLock excludes brokers and repairs without writing anything. It returns a nil lock if
// there is no lock file: a process that had the directory open would have created one.
func takeSharedLock(path string) (lock *os.File, held string, err error) {
	f, err := os.Open(filepath.Join(path, lockName))
	if errors.Is(err, os.ErrNotExist) {
		return nil, "", nil
	}
	if err != nil {
		return nil, "", err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB); err != nil {
		defer f.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, heldBy(f), ErrLocked
		}
		return nil, "", fmt.Errorf("cannot lock %s: %w", path, err)
	}
	return f, "", nil
}

// heldBy reads what the holder of a lock said of itself.
func heldBy(lock *os.File) string {
	note := make([]byte, 256)
	n, _ := lock.ReadAt(note, 0) // an error is the end of a shorter note, or as good as none
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(" (%s)", note[:n])
}

// load reads identity and register. The identity is written last when the directory is made, so where there is none, there
// never was a replica.
func (d *Directory) load() error {
	sys := d.options.system
	if _, err := removeUnfinished(d.path); err != nil {
		return err
	}
	b, err := os.ReadFile(filepath.Join(d.path, identityName))
	switch {
	case errors.Is(err, os.ErrNotExist):
		if err := d.make(); err != nil {
			return err
		}
	case err != nil:
		return err
	default:
		if d.identity, err = ParseIdentity(b); err != nil {
			return fmt.Errorf("%s: %w", identityName, err)
		}
		d.stored.Journal, d.identity.Journal = d.identity.Journal, JournalState{}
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
	d.births.register = d.register.add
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

// make makes everything but the identity.
func (d *Directory) make() error {
	sys := d.options.system
	if b, err := os.ReadFile(filepath.Join(d.path, registerName)); err == nil && len(b) > 0 {
		return fmt.Errorf("replicas are registered, but the identity file is missing: %w", partitions.ErrDamaged)
	}
	if d.options.Random == nil {
		return errors.New("Options.Random is required to generate the node id of a new data directory")
	}
	if err := makeDirectory(d.replicas()); err != nil {
		return err
	}
	if err := replaceFile(sys, filepath.Join(d.path, registerName), nil); err != nil {
		return err
	}
	if err := sys.syncDirectory(filepath.Dir(d.path)); err != nil {
		return err
	}
	d.identity = Identity{Node: id.NewNode(d.options.Random)}
	return nil
}

// sweep finishes removals that a crash interrupted.
func (d *Directory) sweep() error {
	if _, err := removeUnfinished(d.replicas()); err != nil {
		return err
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

func (d *Directory) setIdentity(i Identity) error {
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

func (d *Directory) replicas() string { return filepath.Join(d.path, replicasName) }

func (d *Directory) replica(p id.Partition, r id.Replica) string {
	return filepath.Join(d.replicas(), replicaName(p, r))
}

const (
	lockName     = "lock"
	replicasName = "replicas"
)

// replicaName is the name of a replica's directory.
func replicaName(p id.Partition, r id.Replica) string {
	return fmt.Sprintf("t%d-p%d-r%d", uint64(p.Topic), p.Number, uint64(r))
}

// parseReplicaName reads it.
func parseReplicaName(name string) (p id.Partition, r id.Replica, ok bool) {
	var topic, replica uint64
	if _, err := fmt.Sscanf(name, "t%d-p%d-r%d", &topic, &p.Number, &replica); err != nil {
		return id.Partition{}, 0, false
	}
	p.Topic, r = id.TopicID(topic), id.Replica(replica)
	return p, r, name == replicaName(p, r)
}

// Identity tells whose directory this is.
func (d *Directory) Identity() Identity {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.identity
}

// SetCluster makes the directory belong to a cluster as of an epoch, durably. A directory belongs to one cluster for ever, and its
// epoch is another matter (epoch.go): it is an error to name others.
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

// Registered tells whether a replica was ever created here, removed ones included.
func (d *Directory) Registered(r id.Replica) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, ok := d.register.ids[r]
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

// Space tells how much room the disk has for this user, and has the spare made whole where there is much.
func (d *Directory) Space() (partitions.Space, error) {
	s, err := d.measure()
	if err == nil {
		d.spare.measured(s.Free)
		d.journal.free.Store(s.Free)
	}
	return s, err
}

func (d *Directory) measure() (partitions.Space, error) {
	if d.options.Measure != nil {
		return d.options.Measure(), nil
	}
	return measureDisk(d.path)
}

func measureDisk(path string) (partitions.Space, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(path, &s); err != nil {
		return partitions.Space{}, fmt.Errorf("cannot determine the free space of %s: %w", path, err)
	}
	block := blockBytes(&s)
	return partitions.Space{Directory: path, Free: int64(s.Bavail) * block, Total: int64(s.Blocks) * block}, nil
}

// Close releases the directory. Every log must have been closed: otherwise it returns an error that unwraps to ErrOpen.
func (d *Directory) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.open) > 0 {
		return fmt.Errorf("cannot close data directory %s with %d open logs: %w", d.path, len(d.open), ErrOpen)
	}
	d.journal.close()
	return errors.Join(d.register.file.Close(), d.births.close(), d.lock.Close())
}
