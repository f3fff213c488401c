package journal

import (
	"cmp"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/device"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

const (
	// defaultJournalRecordBytes is about where writing the bytes twice takes a disk as long as one
	// more fsync.
	defaultJournalRecordBytes = 64 << 10
	// defaultJournalAge equals the time for which Linux keeps dirty pages.
	defaultJournalAge = 30 * time.Second
	// maxGroupBytes bounds the memory for records that wait.
	maxGroupBytes = 8 << 20
)

// Config is what a journal needs from its data directory.
type Config struct {
	Sys   fsys.System // without the group sync: the journal's fdatasync waits for no other
	Path  string      // of the data directory
	Pacer *device.Pacer
	Spare *fsys.Spare
	// FileBytes is the size of a generation with few logs, and MaxFileBytes with many.
	FileBytes, MaxFileBytes int64
	// MaxLogs is the number of members from which new ones are refused, so only groups in progress exceed it.
	MaxLogs     int
	RecordBytes int           // the max size of a commit
	Age         time.Duration // how long a commit may be durable only in the journal
	// Saturated, if it is set, decides at each tick whether the device lacks bandwidth.
	Saturated func() bool
	// Measure returns the space of the disk.
	Measure func() (partitions.Space, error)
	// NewID returns the id of a new journal, or an error if the directory may not have one.
	NewID func() (uint64, error)
	// Store durably changes the journal's state in the identity file.
	Store func(format.JournalState) error
}

// Log is a log that commits through the journal. The journal's jobs call its methods without
// holding a lock of the journal, except for Replica and Directory.
type Log interface {
	Replica() id.Replica
	Directory() string
	// Sync makes the log's own files hold all its commits.
	Sync() error
	// FlushGeneration makes the log independent of the journal up to a generation, and then calls
	// [Journal.Advance] or [Journal.Leave].
	FlushGeneration(generation uint64) error
	// WriteBehind appends the deferred frames to their segment.
	WriteBehind() error
	// WriteBack sends a range that the log has queued to the device.
	WriteBack(r device.FileRange) error
}

// Journal is the commit journal of a data directory. It is in one of three
// states:
//
//   - off: state is zero. The first commit that could use it has it created.
//   - accepting: commits are written to generation current.
//   - draining: state is set, but commits are refused, after an error or because the disk is nearly
//     full. Once all members are flushed it is off again.
//
// This file has the commit path. Locks are taken in the order admin, writing, mu. A log's lock may
// be held when mu is taken, but not with the others.
type Journal struct {
	config Config       // mu guards MaxFileBytes
	free   atomic.Int64 // bytes on the disk, as last measured
	// deferredBytes is the memory that the deferred frames of all logs hold.
	deferredBytes atomic.Int64

	// admin is held while the journal is created, replayed, released or removed.
	admin sync.Mutex
	// writing is held while the files are written or read.
	writing sync.Mutex
	writer  *writer // nil while off, and for a journal that an earlier process left

	mu     sync.Mutex
	run    func(job func()) // nil until start
	report func(error)
	// state changes only with admin held, too. The identity file never names an older generation.
	state     format.JournalState
	current   uint64 // state.Generation or the next one; changes only with writing held, too
	accepting bool
	full      bool // both generations are in use, and the current one has no space left
	closed    bool
	reading   bool  // a replay reads the files, which takes too long for commits to wait
	grownTo   int64 // the size of the larger file
	// members are the replicas with records that may still be needed.
	members map[id.Replica]*member
	// waiting is the next group. If it has commits, a writeGroups job is scheduled or running, unless
	// the journal is stalled.
	waiting, idle *group
	committing    bool
	stalled       atomic.Bool // may be read without mu; set only while flusher.busy is
	flusher       flusher
	eraser        eraser
	behind        writeBehind
	writeback     writeback
	saturation    saturation
	stats         Stats
}

// member is a replica with records in the journal.
type member struct {
	log       Log // nil if it was closed before its files had the records: they must be replayed
	directory string
	sequence  uint64 // of its newest record, even if writing that failed
	// oldest is the generation that cannot be released before the member is flushed. newest is the
	// generation of its newest durable record.
	oldest, newest uint64
	durable        uint64 // the sequence of that record
	// replayAt is the flusher's time from which a release replays the records, if log is nil.
	replayAt time.Duration
}

// recorded notes that a record has become durable. A new sequence shows that the log has synced its own
// files since the previous record, so it needs no earlier generation. hurry is as in journal.hurries.
func (m *member) recorded(generation, sequence uint64, hurry bool) {
	if hurry && sequence > m.durable {
		m.oldest = generation
	}
	m.newest, m.durable = generation, sequence
}

// group is the commits that share one write and one fdatasync.
type group struct {
	bytes   []byte // space for the header, then the records; aligned
	commits []Commit
}

// Commit is a commit that waits for the journal.
type Commit struct {
	Log Log
	// Generation is set to the generation that has the record, once that is durable.
	Generation *atomic.Uint64
	// Done is called once, from one of the journal's jobs.
	Done func(error)

	at       int // of its record in the group
	sequence uint64
	member   *member // set when the group is written
}

// Stats describes the work of the commit journal since the directory was opened.
type Stats struct {
	// Syncs counts the groups that were made durable, Commits their records, and Bytes their size.
	Syncs, Commits, Bytes int64
	// Overflows counts the commits that needed their own fsync because the journal was full.
	Overflows int64
	// Releases counts the generations whose space was freed for reuse.
	Releases int64
	// Errors counts the failures to write, flush or replay the journal.
	Errors int64
	// Active reports whether the journal currently accepts commits.
	Active bool
}

// New returns a journal that is off. MaxLogs, RecordBytes and Age may be zero for their defaults.
func New(c Config) *Journal {
	c.MaxLogs = cmp.Or(c.MaxLogs, defaultJournalLogs)
	c.RecordBytes, c.Age = cmp.Or(c.RecordBytes, defaultJournalRecordBytes), cmp.Or(c.Age, defaultJournalAge)
	return &Journal{config: c, members: map[id.Replica]*member{}, waiting: &group{}, idle: &group{}}
}

// RecordBytes returns the max size of a commit.
func (j *Journal) RecordBytes() int { return j.config.RecordBytes }

// SetFree records the free space of the disk.
func (j *Journal) SetFree(bytes int64) { j.free.Store(bytes) }

// Start lets the journal accept commits: see [troupe/wal/directory.Directory.UseJournal].
func (j *Journal) Start(run func(job func()), report func(error)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.run, j.report = run, report
}

// Stats returns the counters.
func (j *Journal) Stats() Stats {
	j.mu.Lock()
	defer j.mu.Unlock()
	stats := j.stats
	stats.Active = j.accepting
	return stats
}

// Submit adds a record to the next group, and reports whether it did. appendBytes must append the
// record's length bytes.
func (j *Journal) Submit(c Commit, r *format.JournalRecord, length int, appendBytes func([]byte) []byte) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.accepting {
		if j.state.ID == 0 && j.mayCreate() {
			j.startMaintenance()
		}
		return false
	}
	g := j.waiting
	// An empty file has space for any group, together with the headers that it repeats.
	if j.reading || j.full && !j.mayStall() ||
		int64(len(g.bytes)+format.RecordHeaderBytes+length) > min(j.config.FileBytes/4, maxGroupBytes) ||
		len(j.members)+len(g.commits) >= j.config.MaxLogs && j.members[r.Replica] == nil {
		j.stats.Overflows++
		return false
	}
	g.bytes = growAligned(g.bytes, format.GroupHeaderBytes+format.RecordHeaderBytes+length)
	g.bytes = g.bytes[:max(len(g.bytes), format.GroupHeaderBytes)]
	c.at, c.sequence = len(g.bytes), r.Sequence
	g.bytes = appendBytes(format.AppendRecordHeader(g.bytes, r, length))
	g.commits = append(g.commits, c)
	if !j.committing {
		j.committing = true
		j.run(j.writeGroups)
	}
	return true
}

// writeGroups writes groups until no commit waits. There is no timer: a group is whatever arrived
// while the previous one was written.
func (j *Journal) writeGroups() {
	for {
		j.gather()
		g, durable := j.writeGroup()
		if g == nil {
			return
		}
		for i := range g.commits {
			if log, done := g.commits[i].Log, g.commits[i].Done; durable {
				done(nil)
			} else {
				j.run(func() { done(log.Sync()) })
			}
		}
		clear(g.commits)
		g.bytes, g.commits = g.bytes[:0], g.commits[:0]
	}
}

// gather lets the goroutines that are ready to run add their commits to the waiting group. Go would
// otherwise run the writer first, and spend a write and an fsync on the one commit that woke it. With
// an idle CPU it returns at once.
func (j *Journal) gather() {
	j.mu.Lock()
	waits := len(j.waiting.commits) > 0
	j.mu.Unlock()
	if waits {
		runtime.Gosched()
	}
}

// writeGroup takes the waiting group and tries to make it durable. It returns nil if none waits, or if
// the journal stalls.
func (j *Journal) writeGroup() (g *group, durable bool) {
	j.writing.Lock()
	defer j.writing.Unlock()
	j.mu.Lock()
	defer j.mu.Unlock()
	g = j.waiting
	if len(g.commits) == 0 {
		j.committing = false
		j.saturation.pauses++
		return nil, false
	}
	j.growGeneration()
	if j.stall(g) {
		return nil, false
	}
	j.waiting, j.idle = j.idle, g
	if !j.admit(g) {
		return g, false
	}
	j.mu.Unlock()
	bytes := int64(len(g.bytes))
	j.config.Pacer.BeginSync(bytes)
	err := j.writer.write(g)
	j.config.Pacer.EndSync(bytes)
	j.mu.Lock()
	if err != nil {
		// The group may be on the disk in part or whole. No group may follow it.
		j.accepting = false
		j.failed(fmt.Errorf("cannot write the commit journal: %w", err))
		j.startMaintenance()
		return g, false
	}
	for i := range g.commits {
		g.commits[i].member.recorded(j.current, g.commits[i].sequence, j.hurries())
		g.commits[i].Generation.Store(j.current)
	}
	j.eraser.written(j.current, int64(j.writer.next.Block)*format.JournalBlock, j.flusher.now)
	j.saturation.groups++
	j.saturation.bytes += bytes
	j.stats.Syncs++
	j.stats.Commits += int64(len(g.commits))
	j.stats.Bytes += format.WholeBlocks(int64(len(g.bytes)))
	return g, true
}

// admit finds space for a group and makes its logs members. writing and mu are held.
func (j *Journal) admit(g *group) bool {
	if !j.accepting {
		return false
	}
	if !j.writer.fits(g) {
		if j.current != j.state.Generation {
			j.stats.Overflows += int64(len(g.commits))
			return false
		}
		j.rotate()
		j.startMaintenance()
	}
	for i := range g.commits {
		c := &g.commits[i]
		c.member = j.members[c.Log.Replica()]
		if c.member == nil {
			c.member = &member{log: c.Log, directory: c.Log.Directory(), oldest: j.current}
			j.members[c.Log.Replica()] = c.member
		}
		c.member.sequence = c.sequence
	}
	return true
}

// rotate starts the next generation. writing and mu are held.
func (j *Journal) rotate() {
	j.writer.rotate()
	j.writer.fileBytes = j.config.FileBytes
	j.current++
	j.flusher.rotatedAt = j.flusher.now
}
