package partitions

import "troupe/partitions/id"

// EntryType is the kind of an entry. The values are stored on disk, so they can never change.
type EntryType uint8

// The types of entries.
const (
	// EntryEmpty starts a leader's term. Raft creates it. It uses no offset, and its append time is
	// 0.
	EntryEmpty EntryType = 1
	// EntryConfiguration changes the voters. Its payload is Raft's own encoding. It uses no offset,
	// and its append time is 0.
	EntryConfiguration EntryType = 2
	// EntryBatch holds one record batch (partitions/batch) and uses as many offsets as the batch has records.
	EntryBatch EntryType = 3
	// EntryLogStart moves the log start to the offset in its payload (i64, little-endian), if that lies above it and not
	// above the next offset. It uses no offset.
	EntryLogStart EntryType = 4
	// EntryGap skips a range of offsets: see Gap. A repair writes one in place of a lost entry,
	// and a restore proposes one for offsets that the backup does not have.
	EntryGap EntryType = 5
	// EntryCompaction sets the CompactionPoint. It uses no offset, and needs feature level 6.
	EntryCompaction EntryType = 6
	// EntryBegin opens a transaction: see Begin. It uses no offset, and needs feature level 7.
	EntryBegin EntryType = 7
	// EntryQueue changes a queue's delivery state: see queues.Update. It uses no offset, and needs
	// feature level 9.
	EntryQueue EntryType = 8
	// EntryExpiry removes idle producers: see ProducerExpiry. It uses no offset, and needs feature
	// level 10.
	EntryExpiry EntryType = 9
	// EntryTier sets the tier.State. It uses no offset, and needs feature level 15.
	EntryTier EntryType = 10
	// EntryRedate sets the entry time, even to an earlier one: see replica/redate.go. It uses no offset, and
	// needs feature level 20.
	EntryRedate EntryType = 11
	// EntryRename makes all producers start at sequence 0: see replica/producer_rename.go. It uses no offset,
	// and needs feature level 25.
	EntryRename EntryType = 12
	// EntryReuse marks where the topic took a name that another has had: see replica/producer_reuse.go. It uses no
	// offset, and needs feature level 26.
	EntryReuse EntryType = 13
	// EntryDate bounds the append times of the records before it: see replica/append_dates.go. It uses no offset,
	// and needs feature level 31.
	EntryDate EntryType = 14
)

// Entry is one entry of the log. It is immutable once it is proposed or read, because its Payload
// may share memory with other entries.
type Entry struct {
	Index      id.Index
	Term       id.Term
	Type       EntryType
	AppendTime id.Timestamp // from entryClock; 0 for Raft's own entries
	Payload    []byte
}

// HardState is the state that Raft must persist: see figure 2 of the Raft paper.
type HardState struct {
	Term   id.Term
	Vote   id.Replica // the replica that it voted for in Term; 0: none
	Commit id.Index   // the highest index known to be committed; it may be too low, never too high
}

// Write is one update of the log. The log receives a replica's writes in the order in which they
// were created.
type Write struct {
	// Sequence counts a replica's writes from 1. Replica.Persisted takes it.
	Sequence uint64
	// Snapshot, if set, replaces the whole log, and becomes both the base and the newest
	// checkpoint. The log is then empty and continues after Snapshot.Index, which counts as durable
	// and committed. Entries of the same write follow it.
	Snapshot *Checkpoint
	// Entries are consecutive. If the first index is not above the log's last, the log is first
	// truncated there.
	Entries []Entry
	// HardState replaces the stored one if Changed is set. Its commit index may cover entries of
	// the same write, so it must not reach the disk before they are durable.
	HardState HardState
	// Changed says that HardState differs from that of the previous write.
	Changed bool
	// SegmentMillis, unless it is 0, asks for a new segment before a batch whose append time is
	// further than this from that of the segment's first batch.
	SegmentMillis int64
}

// Log is one replica's persistent storage: its entries, vote and checkpoints. Package wal
// implements it with files, and package simulation with a simulated disk that injects faults.
//
// Only one goroutine at a time may call Append, Sync, SaveCheckpoint and Close. Any number of
// others may call the reading methods concurrently.
type Log interface {
	// Recovered returns what Open found. It never changes.
	Recovered() Recovered

	// Append passes writes to the operating system, in order. They are durable after Sync. Only a
	// snapshot is durable at once, and atomically: after a crash, Open finds either the old log or
	// the new one. After an error the log is poisoned, and Append and Sync return ErrPoisoned until
	// it is reopened.
	Append(writes []Write) error

	// Sync makes everything appended durable: entries, hard state, and the names of new files. A
	// change of only the commit index need not be durable, so Sync then does not wait for the disk.
	Sync() error

	// SaveCheckpoint makes c durable as the newest checkpoint. Its index is never below the previous one's, nor above the
	// last entry's.
	SaveCheckpoint(c *Checkpoint) error

	// FrontEnd returns the last index of the leading segments that have no record at or above
	// start, no gap that extends above start, and no entry above below. It returns 0 if there are
	// none. The active segment is never included.
	FrontEnd(start id.Offset, below id.Index) (id.Index, error)

	// DropFront durably stores base as the checkpoint that the log continues from, and then removes
	// the segments that end at or below base.Index, oldest first. base.Index is a result of
	// FrontEnd. After a crash, the next Open completes the removal. The concurrency rule of Append
	// applies. Readers of removed entries get ErrOffsetOutOfRange.
	DropFront(base *Checkpoint) error

	// Rest makes everything appended durable, and releases the memory and file descriptors that
	// only writing needs. The next Append acquires them again, and all other methods work as
	// before. The concurrency rule and the errors of Append apply.
	Rest() error

	// Entries returns entries from [lo, hi): at least one, and then as many as fit in maxBytes of
	// payload. A queue entry may count with its frame. It verifies all checksums, and returns
	// ErrDamaged if one fails.
	Entries(lo, hi id.Index, maxBytes int) ([]Entry, error)

	// ReadBatches returns whole record batches, in order. The first is the one that holds offset
	// from or, after a gap, the next one. Further batches follow while they fit in maxBytes and end
	// at or below until, but there may be fewer if many queue entries lie between them. It returns
	// none if no batch ends in (from, until], and ErrDamaged if a checksum fails. The slices may
	// share memory.
	ReadBatches(from, until id.Offset, maxBytes int) ([][]byte, error)

	// LeaseBatches is ReadBatches into reusable memory. The Lease may be nil. A batch's capacity may
	// extend over the batches after it, so nothing may be appended to it.
	LeaseBatches(from, until id.Offset, maxBytes int) ([][]byte, Lease, error)

	// SkipToOffsets passes over runs of queue entries without reading them. It returns an index
	// i ≥ from such that no entry in [from, i) is a batch or a gap with offsets. It might not skip
	// the first few kilobytes of a run, so call it before each read.
	SkipToOffsets(from id.Index) (id.Index, error)

	// FindTime returns the base offset and max timestamp of the first batch between from and until
	// whose max timestamp is at least t. If that batch starts below from, the offset is from. found
	// is false if there is none. A batch without timestamps counts by its RetentionTime.
	FindTime(t id.Timestamp, from, until id.Offset) (at id.Offset, stamp id.Timestamp, found bool, err error)

	// StartKeeping returns the highest offset at a segment boundary after which the log's batches
	// take at least the given number of bytes, or 0 if there is none. Frames and queue entries do
	// not count. The active segment is always kept. After ErrIndexing, the next call continues the
	// search.
	StartKeeping(bytes int64) (id.Offset, error)

	// Holes reads the whole log, and lists in order the missing or corrupt entries at or below the
	// known commit index. It returns ErrDamaged if there is other damage, and for DamageAmnesia,
	// which no peer can repair. It is a reading method, and is slow.
	Holes() ([]Hole, error)

	// Fill restores missing entries with copies from a peer that has applied them. They must be in
	// order, starting at a hole's first missing entry. It rejects other entries, and those that
	// contradict their neighbors. They are buffered until they complete their segment or fill one
	// of their own, and until then Holes still lists them. Once Holes lists none, reopen the log,
	// and it is intact. Entries of the active segment are rejected: reopen the log first. The
	// concurrency rule of Append applies.
	Fill(entries []Entry) error

	// Scrub verifies all checksums of the first closed segment with an entry at or above from. It
	// returns the first index of the following segment, even with an error, and the number of bytes
	// read. next is 0 if only the active segment is left. It returns ErrDamaged if a checksum
	// fails.
	Scrub(from id.Index) (next id.Index, bytes int64, err error)

	// Size returns the log's disk usage.
	Size() LogSize

	// CopiesPayloads reports whether the log stops using the payloads of a Write once it is durable.
	// Only with such a log does a replica use Buffers.
	CopiesPayloads() bool

	// Aborted returns the files of aborted ranges, or nil if the log cannot have any.
	Aborted() AbortedStore

	// Compacted returns the compacted segments, or nil if the log cannot have any.
	Compacted() CompactedStore

	// Index returns the segment index, or nil if the log has none.
	Index() SegmentIndex

	// Summaries returns the summaries of closed segments, or nil if the log has none.
	Summaries() SummaryStore

	// KeyFiles returns the files of the index by key, or nil if the log cannot have any.
	KeyFiles() KeyFiles

	// Close makes everything appended durable, records that in the hard state, and releases the
	// files. A poisoned log is only released. Concurrent reads finish first or fail with ErrClosed.
	Close() error

	// Discard is Close for a log that is about to be removed. It makes nothing durable.
	Discard() error
}

// PlainLog is embedded by a Log that has only entries and checkpoints, such as one in memory.
type PlainLog struct{}

// SkipToOffsets implements Log. It skips nothing.
func (PlainLog) SkipToOffsets(from id.Index) (id.Index, error) { return from, nil }

// CopiesPayloads implements Log. It promises nothing.
func (PlainLog) CopiesPayloads() bool { return false }

// Aborted implements Log. It returns nil.
func (PlainLog) Aborted() AbortedStore { return nil }

// Compacted implements Log. It returns nil.
func (PlainLog) Compacted() CompactedStore { return nil }

// Index implements Log. It returns nil.
func (PlainLog) Index() SegmentIndex { return nil }

// Summaries implements Log. It returns nil.
func (PlainLog) Summaries() SummaryStore { return nil }

// KeyFiles implements Log. It returns nil.
func (PlainLog) KeyFiles() KeyFiles { return nil }

// LogSize is a log's disk usage.
type LogSize struct {
	Bytes    int64
	Segments int
}

// Recovered is what a log found when it was opened.
type Recovered struct {
	HardState HardState
	// Replica is the ID that the directory was created for.
	Replica id.Replica
	// Base is the state just before First. The log continues from it, and a peer with an empty log
	// needs it. Newest is never older.
	Base *Checkpoint
	// Newest is the newest checkpoint. It is nil only for a replica that waits for its first
	// snapshot; First is then 1.
	Newest *Checkpoint
	// First and Last bound the entries; First = Last + 1 when there are none. Entries at or below Newest.Index need not
	// be there.
	First, Last id.Index
	// Terms lists the first index of each term between First and Last, in order.
	Terms []TermStart
	// Durable is the highest index known to have been durable before the log was opened.
	Durable id.Index
	// Torn is the size in bytes of the unacknowledged tail that was truncated, or 0.
	Torn int64
	// Damage is set if data that was durable is missing or corrupt. Such a log rejects Append, and
	// serves reads of whatever still verifies.
	Damage *Damage
}

// Hole is a range of entries that are missing in a log.
type Hole struct{ First, Last id.Index }

// TermStart is the index at which a term begins in a log.
type TermStart struct {
	Index id.Index
	Term  id.Term
}

// DamageKind says whether damage can be repaired in place.
type DamageKind uint8

// The kinds of damage.
const (
	// DamageHole: some entries are corrupt, but the log's end, its terms and its hard state are
	// intact.
	DamageHole DamageKind = 1
	// DamageAmnesia: the log's end, its hard state or its record in the directory's register is
	// uncertain. The replica may have forgotten a vote or an entry.
	DamageAmnesia DamageKind = 2
)

// String returns the kind's name.
func (k DamageKind) String() string {
	if k == DamageAmnesia {
		return "amnesia"
	}
	return "hole"
}

// Damage describes the part of a log that cannot be trusted.
type Damage struct {
	Kind   DamageKind
	File   string   // the file's name within the replica's directory
	At     int64    // byte position in File
	Index  id.Index // the first index concerned, if known
	Reason string   // a sentence for the operator
}
