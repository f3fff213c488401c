package disk

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/wal"
)

// realDevice is a Device under the production wal. It performs the operations on real files and
// reports them to the tracker. It implements wal.Steps.
type realDevice struct {
	*Device
	tracker      *fileTracker
	segmentBytes int64
	// tails holds the last segment of each log that is open for appending, by directory.
	tails map[string]*tailEnd
	// lost holds the files whose pages a failed syncfs or writeback has dropped. Their next fsync reports
	// the error.
	lost map[*inode]bool
	// writebackFailed makes every later syncfs fail. Linux reports the error once to each descriptor, and wal
	// uses none again after that.
	writebackFailed bool
	// syncAllFailed makes the next syncfs fail too. Linux reports a lost page once to each descriptor, and a
	// broker has two.
	syncAllFailed bool
	// rolled is called for each new segment.
	rolled func()
	// reused is called when space in the commit journal is written again.
	reused func()
	// renaming is called before a file is renamed.
	renaming func(path string)
	inPlace  bool // a hard state was overwritten in place
	done     int  // the number of operations so far
}

// tailEnd is a log's last segment. Its bytes up to settled are synced.
type tailEnd struct {
	path string
	*inode
	settled int64
}

// settle records that the whole segment is durable, and returns the bytes that were not before.
func (t *tailEnd) settle() []byte {
	t.sync(t.settled)
	from := t.settled
	t.settled = int64(len(t.file.synced))
	return t.file.synced[from:]
}

// Do implements wal.Steps.
func (d *realDevice) Do(s wal.Step, do func() error) error {
	if s.Kind == wal.StepCloseTail {
		return d.closeTail(s, do)
	}
	if d.dead {
		return errPower
	}
	if s.Kind == wal.StepSyncAll && !engine.Chance(d.random, syncAllPercent) {
		return wal.ErrAlone
	}
	if s.Kind == wal.StepRename {
		d.renaming(s.Path)
	}
	err := d.step(s.Kind.String(), d.nameOf(s.Path), len(s.Bytes))
	d.done++
	switch s.Kind {
	case wal.StepSync, wal.StepSyncDirectory, wal.StepSyncAll, wal.StepSyncTail:
		d.tracker.syncSteps++
	}
	switch s.Kind {
	case wal.StepWrite:
		err = d.write(s, do, err)
	case wal.StepAppend:
		err = d.append(s, do, err)
	case wal.StepSyncAll:
		err = d.syncAll(err)
	case wal.StepWriteback:
		err = d.writeBack(s, err)
	default:
		if err == nil {
			err = d.pages(s)
		}
		if err == nil {
			err = do()
		}
		if err == nil {
			d.synced(s)
		} else if !d.dead && (s.Kind == wal.StepSync || s.Kind == wal.StepSyncTail) {
			d.unsynced(s)
		}
	}
	if d.dead {
		d.tracker.capture() // whatever wal does after the crash is discarded
	}
	return err
}

// nameOf returns a path relative to the broker's directory, which is the same for every instance.
func (d *realDevice) nameOf(path string) string {
	return strings.TrimPrefix(strings.TrimPrefix(path, d.tracker.path), "/")
}

// write performs a pwrite. After a failure or crash, part of the data may have been written.
func (d *realDevice) write(s wal.Step, do func() error, err error) error {
	d.inPlace = d.inPlace || strings.HasSuffix(s.Path, "/"+HardStateFile)
	p := d.tracker.find(s.Path)
	if p == nil {
		return &fs.PathError{Op: "stat", Path: s.Path, Err: syscall.ENOENT}
	}
	// The journal is large and synced often, so only what was written is read back.
	if name := d.nameOf(s.Path); isJournal(name) {
		p.overwrite(extent{s.At, s.At + int64(len(s.Bytes))})
		if reusesJournal(p, s.At) && s.Bytes[0] != 0 { // an erasure writes zeros
			d.reused()
		}
	} else {
		p.change()
	}
	if err == nil && d.freeBytes() == 0 && s.At+int64(len(s.Bytes)) > p.size() {
		err = d.full(s)
	}
	if err == nil {
		d.trace.MixBytes(s.Bytes)
		return do()
	}
	if part := s.Bytes[:d.random.IntN(len(s.Bytes)+1)]; len(part) > 0 {
		f, failed := os.OpenFile(s.Path, os.O_WRONLY, 0)
		panicOnError(failed)
		_, failed = f.WriteAt(part, s.At)
		panicOnError(failed)
		panicOnError(f.Close())
	}
	return err
}

// full returns the operating system's error for a write to a full disk.
func (d *realDevice) full(s wal.Step) error {
	d.plan.Count(fault.NoRoom)
	d.trace.StorageEvent(d.broker, "disk", "is full", "during a write to %s", s.Path)
	return &fs.PathError{Op: "write", Path: s.Path, Err: syscall.ENOSPC}
}

// append performs tidwall/wal's write of a batch of entries. After a failure or crash, part of the
// data may have been written.
func (d *realDevice) append(s wal.Step, do func() error, err error) error {
	if err == nil && d.freeBytes() == 0 {
		err = d.full(s)
	}
	tail := d.tails[s.Path]
	before := tail.size()
	tail.change()
	if called := do(); called != nil {
		return called
	}
	if rolled := d.roll(s.Path); err == nil {
		return rolled
	}
	if now := d.tails[s.Path]; now.inode == tail.inode {
		panicOnError(os.Truncate(now.path, before+d.random.Int64N(now.size()-before+1)))
	}
	return err
}

// roll finds the segments that tidwall/wal has started. The library synced their predecessors; roll
// returns the error that such a sync would have had.
func (d *realDevice) roll(directory string) (err error) {
	tail := d.tails[directory]
	if tail.size() < d.segmentBytes {
		return nil
	}
	at := d.tracker.find(directory)
	at.scan(directory)
	for _, name := range sortedKeys(at.names) {
		if !IsSegment(name) || name <= filepath.Base(tail.path) {
			continue
		}
		if d.lost[tail.inode] {
			err = ErrInjected
		} else {
			d.trace.MixBytes(tail.settle())
		}
		tail = &tailEnd{path: filepath.Join(directory, name), inode: at.names[name]}
		d.rolled()
	}
	d.tails[directory] = tail
	return err
}

// synced updates the tracker after a successful operation.
func (d *realDevice) synced(s wal.Step) {
	switch s.Kind {
	case wal.StepSync:
		if p := d.tracker.find(s.Path); p != nil {
			p.sync(0)
		}
	case wal.StepSyncTail:
		d.trace.MixBytes(d.tails[s.Path].settle())
	case wal.StepSyncDirectory:
		if p := d.tracker.find(s.Path); p != nil {
			p.syncNames(s.Path)
		}
	case wal.StepTruncate:
		d.tracker.find(s.Path).change()
	case wal.StepOpenTail:
		d.tails[s.Path] = d.lastSegment(s.Path)
	}
}

// lastSegment finds a log's active segment.
func (d *realDevice) lastSegment(directory string) *tailEnd {
	p := d.tracker.find(directory)
	p.scan(directory)
	last := ""
	for name := range p.names { // any order: the highest counts
		if IsSegment(name) {
			last = max(last, name)
		}
	}
	tail := &tailEnd{path: filepath.Join(directory, last), inode: p.names[last]}
	if !tail.changed {
		tail.settled = int64(len(tail.file.synced))
		return tail
	}
	written, synced := tail.read(0), tail.file.synced
	for end := int64(min(len(written), len(synced))); tail.settled < end && written[tail.settled] == synced[tail.settled]; {
		tail.settled++
	}
	return tail
}

// unsynced drops the dirty pages of a file whose sync failed.
func (d *realDevice) unsynced(s wal.Step) {
	if s.Kind == wal.StepSyncTail {
		tail := d.tails[s.Path]
		tail.forget(tail.path)
	} else if p := d.tracker.find(s.Path); p != nil {
		p.forget(s.Path)
	}
}

// closeTail closes the last segment, even after a crash.
func (d *realDevice) closeTail(s wal.Step, do func() error) error {
	err := errPower
	if !d.dead {
		err = d.step(s.Kind.String(), d.nameOf(s.Path), 0)
		d.tracker.syncSteps++
		if d.dead {
			d.tracker.capture()
		}
	}
	delete(d.tails, s.Path)
	if done := do(); err == nil {
		err = done
	}
	return err
}

// syncAllPercent is how often a syncfs is allowed. A broker uses it when many syncs are waiting,
// which never happens in a single-threaded simulation.
const syncAllPercent = 10

// syncAll models syncfs. If it fails, it drops the pages of random files without reporting which.
func (d *realDevice) syncAll(err error) error {
	switch {
	case err == nil && (d.writebackFailed || d.syncAllFailed):
		d.syncAllFailed = false
		return ErrInjected
	case err == nil:
		d.tracker.top.syncAll(d.tracker.path, d.lost)
		for _, directory := range sortedKeys(d.tails) {
			if tail := d.tails[directory]; !d.lost[tail.inode] {
				d.trace.MixBytes(tail.settle())
			}
		}
	case !d.dead:
		d.tracker.capture()
		d.tracker.top.eachFile(func(p *inode) {
			if len(p.file.dirty) > 0 && engine.Chance(d.random, 50) {
				d.lost[p], d.syncAllFailed = true, true
			}
		})
	}
	return err
}

// writeBack models sync_file_range on a file that only grows. Success changes nothing: the pages may still
// be in the device's cache, and the file's size is not durable. A failure drops the dirty pages.
// The next fsync repeats an error of the device, but not a failed allocation of blocks.
func (d *realDevice) writeBack(s wal.Step, err error) error {
	if d.dead {
		return err
	}
	p := d.tracker.find(s.Path)
	if p == nil || p.size() <= int64(len(p.file.synced)) {
		return err
	}
	if err != nil {
		d.lost[p], d.writebackFailed = true, true
		return err
	}
	from, name := max(s.At, int64(len(p.file.synced))), d.nameOf(s.Path)
	if size := p.size(); from < size && d.random.IntN(10_000) < allocationErrorFactor*d.fail() &&
		d.plan.Strike(fault.SyncError, d.where("writeback", name)) {
		d.trace.StorageEvent(d.broker, "disk", "I/O error", "during writeback of %s, which no fsync reports", name)
		p.change()
		panicOnError(os.Truncate(s.Path, from))
		panicOnError(os.Truncate(s.Path, size)) // the pages now read as a hole
		return ErrInjected
	}
	return nil
}

// allocationErrorFactor makes up for how few of the storage operations are writebacks.
const allocationErrorFactor = 4

// pages returns an error, once, to the fsync of a file whose pages were dropped.
func (d *realDevice) pages(s wal.Step) error {
	var p *inode
	switch s.Kind {
	case wal.StepSync:
		p = d.tracker.find(s.Path)
	case wal.StepSyncTail:
		p = d.tails[s.Path].inode
	}
	if !d.lost[p] {
		return nil
	}
	delete(d.lost, p)
	return ErrInjected
}
