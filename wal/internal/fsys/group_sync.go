package fsys

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"troupe/partitions/id"
)

// groupSync makes files durable for all logs of a data directory. While few files are waiting, each
// gets its own fsync, with bounded concurrency. When many are waiting, one waiter calls syncfs,
// which makes durable everything written to the file system before it began, including names. A
// file that arrives later waits for the next syncfs, or gets its own fsync if few are waiting.
//
// A failed syncfs makes nothing durable. Each member then does its own fsync, which reports whether
// the error affects its file. The error may also affect a file that is not waiting yet, and the
// kernel reports it only once per descriptor, so syncfs is not used again until the directory is
// reopened.
type groupSync struct {
	maxSyncs    int // max concurrent fsyncs
	syncAllFrom int // number of waiting files from which one syncfs is faster than their fsyncs
	rounds      syncRounds

	mu      sync.Mutex
	all     func() error  // calls syncfs; nil if that is not trusted, or has failed
	device  uint64        // the file system that syncfs covers
	syncing int           // fsyncs in progress; at most maxSyncs
	members []*syncWaiter // served by the syncfs in progress, and queued before it began; nil if there is none
	alone   []*syncWaiter // need their own fsync, because syncfs cannot serve them
	waiting []*syncWaiter // queued for their own fsync or the next syncfs, in arrival order
	files   int           // total files of waiting
}

// syncWaiter is a caller whose files are not durable yet.
type syncWaiter struct {
	files int
	turn  chan syncTurn // buffered, so that a send never blocks
}

type syncTurn int

const (
	turnOwn  syncTurn = iota // fsync your own files
	turnAll                  // call syncfs for all members
	turnDone                 // your files are durable
)

const (
	// defaultSyncs nearly saturates a disk.
	defaultSyncs = 8
	// defaultSyncAllFrom comes from measurements on ext4 and an SSD. For 64 files, a syncfs takes 1
	// ms, and fsyncs, eight at a time, take 4 ms. For 4,096 files a syncfs takes a tenth of the
	// time. With few files it gains little, and may have to wait for other programs' writes.
	defaultSyncAllFrom = 32
	// besideSyncAll is the max number of fsyncs that run during a syncfs. Each forces another
	// commit of the file system's journal for a single file, whereas the next syncfs serves all the
	// files that arrive meanwhile.
	besideSyncAll = 1
)

// ErrAlone means that a syncfs was declined, and each file needs its own fsync. It does not imply
// that anything is wrong with the files. Steps may return it for a StepSyncAll.
var ErrAlone = errors.New("each file needs its own fsync")

// sync makes a number of files durable: with a shared syncfs if many are waiting and covered
// returns true, and otherwise by calling own.
func (g *groupSync) sync(files int, covered func() bool, own func() error) error {
	w := &syncWaiter{files: files, turn: make(chan syncTurn, 1)}
	g.mu.Lock()
	if len(g.alone)+len(g.waiting) == 0 && g.mayFsync() && (g.all == nil || files < g.syncAllFrom) {
		g.syncing++
		g.mu.Unlock()
		return g.syncOwn(own)
	}
	together := g.all != nil
	if together {
		g.mu.Unlock()
		together = covered()
		g.mu.Lock()
	}
	if together {
		g.waiting = append(g.waiting, w)
		g.files += files
	} else {
		g.alone = append(g.alone, w)
	}
	g.next()
	g.mu.Unlock()
	for {
		switch <-w.turn {
		case turnOwn:
			return g.syncOwn(own)
		case turnAll:
			g.syncAll()
		case turnDone:
			return nil
		}
	}
}

// syncOwn runs own, which is already counted in g.syncing.
func (g *groupSync) syncOwn(own func() error) error {
	defer func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.syncing--
		g.next()
	}()
	return own()
}

// mayFsync reports whether another fsync may start. The caller holds g.mu.
func (g *groupSync) mayFsync() bool {
	if g.members != nil {
		return g.syncing < besideSyncAll
	}
	return g.syncing < g.maxSyncs
}

// next wakes the waiters that can proceed. The caller holds g.mu.
func (g *groupSync) next() {
	for len(g.alone) > 0 && g.mayFsync() {
		g.syncing++
		g.alone[0].turn <- turnOwn
		g.alone = g.alone[1:]
	}
	if g.all != nil && g.files >= g.syncAllFrom {
		if g.members == nil { // a syncfs in progress may have missed their files
			g.members, g.waiting, g.files = g.waiting, nil, 0
			g.members[0].turn <- turnAll
		}
		return
	}
	for len(g.waiting) > 0 && g.mayFsync() {
		w := g.waiting[0]
		g.waiting = g.waiting[1:]
		g.files -= w.files
		g.syncing++
		w.turn <- turnOwn
	}
}

// syncAll does a syncfs for the members.
func (g *groupSync) syncAll() {
	failed := g.all()
	g.mu.Lock()
	defer g.mu.Unlock()
	members := g.members
	g.members = nil
	if failed != nil {
		if !errors.Is(failed, ErrAlone) {
			g.all = nil
		}
		g.alone = append(g.alone, members...)
		members = nil
	}
	for _, w := range members {
		w.turn <- turnDone
	}
	g.next()
}

// Grouped is a system whose fsyncs go through a groupSync.
type Grouped struct {
	System
	group *groupSync
	spare *Spare
}

// SyncFile implements System.
func (s *Grouped) SyncFile(f *os.File) error {
	return s.group.sync(1, func() bool { return s.group.covers(f) }, func() error { return s.System.SyncFile(f) })
}

// SyncBytes implements System.
func (s *Grouped) SyncBytes(f *os.File) error {
	return s.group.sync(1, func() bool { return s.group.covers(f) }, func() error { return s.System.SyncBytes(f) })
}

// SyncDirectory implements System.
func (s *Grouped) SyncDirectory(path string) error {
	return s.group.sync(1, func() bool { return s.CoversPath(path) }, func() error { return s.System.SyncDirectory(path) })
}

// OpenTail implements System.
func (s *Grouped) OpenTail(directory string, segmentBytes int, last id.Index) (Tail, error) {
	t, err := s.System.OpenTail(directory, segmentBytes, last)
	if err != nil {
		return nil, err
	}
	return &GroupedTail{Tail: t, group: s.group, covered: s.CoversPath(directory)}, nil
}

// GroupedTail is a tail whose fsyncs go through a groupSync. covered stays valid for later
// segments, which are in the same directory and so on the same disk.
type GroupedTail struct {
	Tail
	group   *groupSync
	covered bool
}

// Sync implements Tail.
func (t *GroupedTail) Sync() error {
	return t.group.sync(1, func() bool { return t.covered }, t.Tail.Sync)
}

// covers reports whether syncfs makes f durable. It does not if f is on another disk, reached
// through a link.
func (g *groupSync) covers(f *os.File) bool {
	device, err := DeviceOf(f)
	return err == nil && device == g.device
}

// CoversAll is covers for several files.
func (s *Grouped) CoversAll(files []*os.File) bool {
	return !slices.ContainsFunc(files, func(f *os.File) bool { return !s.group.covers(f) })
}

// CoversPath reports whether syncfs makes the files at a path durable.
func (s *Grouped) CoversPath(path string) bool {
	var stat unix.Stat_t
	return unix.Stat(path, &stat) == nil && uint64(stat.Dev) == s.group.device
}

// GroupOptions are the fields of the same names in [troupe/wal/directory.Options].
type GroupOptions struct {
	Syncs, SyncAllFrom int
	NoSyncAll          bool
}

// NewGrouped returns the system of an open data directory. lock is a file in it that stays open, because
// the kernel reports to a descriptor only the errors since it was opened.
func NewGrouped(sys System, lock *os.File, spare *Spare, o GroupOptions) (*Grouped, error) {
	g := &groupSync{maxSyncs: cmp.Or(o.Syncs, defaultSyncs), syncAllFrom: o.SyncAllFrom}
	if g.syncAllFrom == 0 && sys == (Disk{}) && trustsSyncfs(lock) {
		g.syncAllFrom = defaultSyncAllFrom
	}
	if o.NoSyncAll {
		g.syncAllFrom = 0
	}
	var err error
	if g.syncAllFrom != 0 {
		g.all = func() error { return sys.SyncAll(lock) }
		g.device, err = DeviceOf(lock)
	}
	return &Grouped{sys, g, spare}, err
}

// SyncAllFrom returns the number of files from which a syncfs is used, or 0 if it never is.
func (s *Grouped) SyncAllFrom() int { return s.group.syncAllFrom }

// SyncNew makes new files durable, along with their names in directory.
func SyncNew(sys System, directory string, files []*os.File) error {
	if s, ok := sys.(*Grouped); ok {
		return s.group.sync(len(files)+1, func() bool { return s.CoversAll(files) }, func() error { return SyncNew(s.System, directory, files) })
	}
	for _, f := range files {
		if err := sys.SyncFile(f); err != nil {
			return fmt.Errorf("fsync of %s: %w", filepath.Base(f.Name()), err)
		}
	}
	return sys.SyncDirectory(directory)
}
