package wal

import (
	"errors"
	"os"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"troupe/partitions/id"
)

// groupSync makes files durable for all logs of a data directory. While few wait, each does its own fsync, a bounded number
// at a time. When many wait, one of them does a single syncfs: it makes durable whatever was written to the file system
// before it began, names included. A file that comes later waits for the next one, or has an fsync of its own where few do.
//
// A syncfs that fails makes nothing durable for anybody: each member does its own fsync, whose descriptor tells whether the
// error concerns its file. It may also concern a file that nobody waits for yet, and the kernel tells of it once; so no
// other syncfs follows in this life.
type groupSync struct {
	most int // fsyncs at once
	from int // files that wait, from which on one syncfs is quicker than their fsyncs

	mu      sync.Mutex
	all     func() error  // a syncfs; nil: not trusted here, or not any more
	device  uint64        // the file system that it makes durable
	syncing int           // fsyncs under way; never above most
	members []*syncWaiter // of the syncfs that is under way, all there before it began; nil: none is
	alone   []*syncWaiter // do their own fsync, because a syncfs does not serve them
	waiting []*syncWaiter // for an fsync of their own or the next syncfs, in the order in which they came
	files   int           // those of waiting
}

// syncWaiter has written to files that are not durable yet.
type syncWaiter struct {
	files int
	turn  chan syncTurn // holds one: nobody who sends waits
}

type syncTurn int

const (
	turnOwn  syncTurn = iota // to fsync its files
	turnAll                  // to do the syncfs for all members
	turnDone                 // its files are durable
)

const (
	// defaultSyncs is nearly all that a disk does at once.
	defaultSyncs = 8
	// defaultSyncAllFrom: 64 files take a syncfs 1 ms, and 4 ms of fsyncs, eight at a time (ext4, an SSD); 4,096 files take a
	// tenth of the time. With few, a syncfs gains little, and may have to wait for what other programs write.
	defaultSyncAllFrom = 32
	// besideSyncAll is how many fsyncs run beside a syncfs. Each would have the file system write its journal once more, for one file: those
	// that come meanwhile are many, and the next syncfs serves them all.
	besideSyncAll = 1
)

// ErrAlone says that a syncfs is not for these files, though nothing is known to be wrong with them. Steps may answer with it
// to a StepSyncAll.
var ErrAlone = errors.New("each file needs its own fsync")

// sync makes files durable: own fsyncs them, unless covered tells that a syncfs may do it.
func (g *groupSync) sync(files int, covered func() bool, own func() error) error {
	w := &syncWaiter{files: files, turn: make(chan syncTurn, 1)}
	g.mu.Lock()
	if len(g.alone)+len(g.waiting) == 0 && g.mayFsync() && (g.all == nil || files < g.from) {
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

// syncOwn does fsyncs that are counted as under way.
func (g *groupSync) syncOwn(own func() error) error {
	defer func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.syncing--
		g.next()
	}()
	return own()
}

// mayFsync tells whether one more fsync may begin. g.mu is held.
func (g *groupSync) mayFsync() bool {
	if g.members != nil {
		return g.syncing < besideSyncAll
	}
	return g.syncing < g.most
}

// next gives turns to those who wait. g.mu is held.
func (g *groupSync) next() {
	for len(g.alone) > 0 && g.mayFsync() {
		g.syncing++
		g.alone[0].turn <- turnOwn
		g.alone = g.alone[1:]
	}
	if g.all != nil && g.files >= g.from {
		if g.members == nil { // a syncfs that has begun may have passed their files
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

// grouped is a system whose fsyncs go through a group.
type grouped struct {
	system
	group *groupSync
}

func (s *grouped) syncFile(f *os.File) error {
	return s.group.sync(1, func() bool { return s.group.covers(f) }, func() error { return s.system.syncFile(f) })
}

func (s *grouped) syncBytes(f *os.File) error {
	return s.group.sync(1, func() bool { return s.group.covers(f) }, func() error { return s.system.syncBytes(f) })
}

func (s *grouped) syncDirectory(path string) error {
	return s.group.sync(1, func() bool { return s.group.coversPath(path) }, func() error { return s.system.syncDirectory(path) })
}

func (s *grouped) openTail(directory string, segmentBytes int, last id.Index) (tail, error) {
	t, err := s.system.openTail(directory, segmentBytes, last)
	if err != nil {
		return nil, err
	}
	return &groupedTail{tail: t, group: s.group, covered: s.group.coversPath(directory)}, nil
}

// groupedTail is a log's last segment, whose fsyncs go through a group. What begins behind it lies in the same directory, and so on the same disk.
type groupedTail struct {
	tail
	group   *groupSync
	covered bool
}

func (t *groupedTail) Sync() error {
	return t.group.sync(1, func() bool { return t.covered }, t.tail.Sync)
}

// covers tells whether the syncfs makes a file durable: one on another disk, behind a link, is none of its business.
func (g *groupSync) covers(f *os.File) bool {
	device, err := deviceOf(f)
	return err == nil && device == g.device
}

func (g *groupSync) coversAll(files []*os.File) bool {
	return !slices.ContainsFunc(files, func(f *os.File) bool { return !g.covers(f) })
}

func (g *groupSync) coversPath(path string) bool {
	var s unix.Stat_t
	return unix.Stat(path, &s) == nil && uint64(s.Dev) == g.device
}

// newGroup makes the group of a data directory. lock is a file in it that stays open: the kernel tells each descriptor of the
// errors since it was opened.
func newGroup(o *Options, lock *os.File) (*groupSync, error) {
	g := &groupSync{most: o.Syncs, from: o.SyncAllFrom}
	if g.most == 0 {
		g.most = defaultSyncs
	}
	if g.from == 0 && o.system == (disk{}) && trustsSyncfs(lock) {
		g.from = defaultSyncAllFrom
	}
	if g.from == 0 {
		return g, nil
	}
	sys := o.system
	g.all = func() error { return sys.syncAll(lock) }
	var err error
	g.device, err = deviceOf(lock)
	return g, err
}
