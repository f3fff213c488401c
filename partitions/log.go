package partitions

import "troupe/partitions/id"

// EntryType is the kind of an entry. The values are stored on disk, so they can never change.
type EntryType uint8

// The types of entries.
const (
	// EntryEmpty opens a leader's term. Raft makes it; it uses no offset and its append time is 0.
	EntryEmpty EntryType = 1
	// EntryConfiguration changes the voters. Its payload is raft's own encoding; it uses no offset, and its append time is 0.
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
)

// Entry is one position of the log. It is immutable once it is proposed or read: its Payload may share memory with other entries.
type Entry struct {
	Index      id.Index
	Term       id.Term
	Type       EntryType
	AppendTime id.Timestamp // of the proposal, by entryClock: never below that of the entry before; 0 for raft's own entries
	Payload    []byte
}

// HardState is what a replica must remember: see the raft paper, figure 2.
type HardState struct {
	Term   id.Term
	Vote   id.Replica // the replica that it voted for in Term; 0: none
	Commit id.Index   // the highest index known to be committed; it may be too low, never too high
}

// Write is one step for the disk. The log gets a replica's writes in the order in which they were made.
type Write struct {
	// Sequence counts a replica's writes from 1. Replica.Persisted takes it.
	Sequence uint64
	// Snapshot, if set, replaces the whole log. It becomes base and newest checkpoint. The log is then empty and continues behind Snapshot.Index,
	// which counts as durable and committed. Entries of the same write follow it.
	Snapshot *Checkpoint
	// Entries are consecutive. If the first one's index is not above the log's last, the log is first cut there.
	Entries []Entry
	// HardState replaces the stored one if Changed is set. Its commit index may be that of entries in the same write, so it must not reach the disk
	// before they are durable.
	HardState HardState
	// Changed says that HardState differs from that of the previous write.
	Changed bool
}

// Log is one replica's memory on disk: its entries, its vote and its checkpoints. Package wal implements it on files, and package simulation on a
// disk that forgets on purpose.
//
// One goroutine at a time may call Append, Sync, SaveCheckpoint and Close. Any number of others may call the reading methods meanwhile.
type Log interface {
	// Recovered returns what Open found. It never changes.
	Recovered() Recovered

	// Append hands writes to the operating system, in order. They are durable after Sync. Only a snapshot is durable at once: if its write is
	// interrupted at any point, the next Open finds the old log or the new one. After an error the log is poisoned: Append and Sync return
	// ErrPoisoned until the log is closed and opened anew.
	Append(writes []Write) error

	// Sync makes everything appended durable: entries, hard state, and the names of new files. If only the commit index has changed, nothing must be
	// durable, and Sync does not wait for the disk.
	Sync() error

	// SaveCheckpoint makes c durable as the newest checkpoint. Its index is never below the previous one's, nor above the
	// last entry's.
	SaveCheckpoint(c *Checkpoint) error

	// FrontEnd returns the last index of those whole segments at the front of the log that hold no record at or above
	// start, no gap that reaches above it, and no entry above below; 0 when there is none. The segment that is written to is never among them.
	FrontEnd(start id.Offset, below id.Index) (id.Index, error)

	// DropFront makes base durable as the checkpoint that the log continues from, then removes the segments whose entries
	// all lie at or below base.Index, oldest first. base.Index is what FrontEnd returned. Interrupted at any point, the next
	// Open finishes it. It is called like Append; readers of what is removed get ErrOffsetOutOfRange.
	DropFront(base *Checkpoint) error

	// Rest makes everything appended durable, and releases memory and file descriptors that a log needs only for writing. The next Append takes them
	// again. All other methods work as before. It is called like Append, and fails like it.
	Rest() error

	// Entries returns entries from lo to below hi, at least one and then as many as fit into maxBytes of payload;
	// a queue entry may count with its frame. Every
	// checksum has been verified. It returns ErrDamaged where one fails.
	Entries(lo, hi id.Index, maxBytes int) ([]Entry, error)

	// ReadBatches returns whole record batches, in order: first the one that holds offset from (or, after a gap, the next
	// one), at least that one, then as many as fit into maxBytes and end at or below until. None when no batch ends in
	// (from, until]. The slices may share memory. It returns ErrDamaged where a checksum fails. It may return fewer
	// batches if many queue entries lie between them.
	ReadBatches(from, until id.Offset, maxBytes int) ([][]byte, error)

	// FindTime returns the base offset and largest timestamp of the first batch above from and below until whose largest
	// timestamp is at or after t; from itself where that batch begins below it. found is false when there is none. A batch without
	// timestamps counts by its RetentionTime.
	FindTime(t id.Timestamp, from, until id.Offset) (at id.Offset, stamp id.Timestamp, found bool, err error)

	// StartKeeping returns the highest offset at a segment boundary from which on the log's batches take at least the given
	// number of bytes, not counting their frames, or 0 if there is none. The segment that is written to is always kept.
	// Queue entries do not count. After ErrIndexing, the next call continues the search.
	StartKeeping(bytes int64) (id.Offset, error)

	// Holes reads the whole log and lists, in order, the entries at or below the known commit index that are not there or do
	// not verify. It returns ErrDamaged where more is damaged than that, and for a log that has forgotten (DamageAmnesia):
	// what is lost there nobody can give back. It is called like a reading method and takes long.
	Holes() ([]Hole, error)

	// Fill puts entries back into holes, as a peer that applied them has them: from the lowest missing entry of a hole on, in
	// order. Others are refused, as are those that contradict what is around. They are kept in memory until their segment is
	// whole, or enough for one of their own; until then Holes still lists them. When it lists none the log is closed and
	// opened anew, and opens whole. What is missing in the segment that is written to is refused: open the log anew first. It is
	// called like Append.
	Fill(entries []Entry) error

	// Scrub verifies every checksum of a segment that is no longer written to: the first one with an entry at or above from. It
	// returns the index that the segment behind it begins with, also beside an error, and how many bytes it read; next is 0
	// where only the segment that is written to is left. It returns ErrDamaged where something does not verify.
	Scrub(from id.Index) (next id.Index, bytes int64, err error)

	// Size tells how much disk the log uses.
	Size() LogSize

	// Close makes everything appended durable, notes that in the hard state, and releases the files. A poisoned log is
	// released without either. Reads under way end first or fail with ErrClosed.
	Close() error

	// Discard is Close for a log that is about to be removed: nothing is made durable for its sake.
	Discard() error
}

// LogSize is how much disk a log uses.
type LogSize struct {
	Bytes    int64
	Segments int
}

// Recovered is what a log found when it was opened.
type Recovered struct {
	HardState HardState
	// Replica is the id the directory was made for.
	Replica id.Replica
	// Base is the state just before First. The log continues from there, and a peer that has nothing needs it. Newest is never older.
	Base *Checkpoint
	// Newest is the newest checkpoint; nil only for a replica that waits for its first snapshot: then First is 1.
	Newest *Checkpoint
	// First and Last bound the entries; First = Last + 1 when there are none. Entries at or below Newest.Index need not
	// be there.
	First, Last id.Index
	// Terms lists the first index of each term between First and Last, in order.
	Terms []TermStart
	// Durable is the highest index known to have been durable before this opening.
	Durable id.Index
	// Torn counts the bytes of an unacknowledged end that was cut off; 0 when the log was clean.
	Torn int64
	// Damage is set when bytes that had been durable are not there or do not verify. Such a log refuses Append, and reads
	// whatever still verifies.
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
	// DamageHole: entries are bad, but the log's end, its terms and its hard state are sound.
	DamageHole DamageKind = 1
	// DamageAmnesia: the end, the hard state or the register are uncertain. The replica may have forgotten a vote or an entry.
	DamageAmnesia DamageKind = 2
)

// String returns the kind's name for people.
func (k DamageKind) String() string {
	if k == DamageAmnesia {
		return "amnesia"
	}
	return "hole"
}

// Damage describes what of a log can no longer be trusted.
type Damage struct {
	Kind   DamageKind
	File   string   // the file's name within the replica's directory
	At     int64    // byte position in File
	Index  id.Index // the first index concerned, if known
	Reason string   // a sentence for the operator
}
