// Package wal stores a replica's Raft log, vote and checkpoints in checksummed files.
//
// Every read verifies the checksums. No other package touches log files or imports tidwall/wal.
// This one adds what that library lacks: checksums, repair, directory fsyncs, crash-safe truncation
// and reads concurrent with a writer.
//
// The package does not decide what to write. It reads no clock, starts no goroutine, and draws
// random numbers only for ids, from a source that the caller supplies. It never modifies a damaged
// log, except to restore what is missing.
//
// Most of this comment is the crash argument: why no crash loses an acknowledged write, and why
// damage is not mistaken for a write that never completed. A guide to the source files is at the
// end.
//
// # Terms
//
//   - A frame is the on-disk form of one entry, and a segment is a file of consecutive frames.
//   - A slot is one copy of the hard state: term, vote, commit index and durable index. The hard
//     state file has two fsynced slots and a scratch slot, which is written without an fsync.
//   - The base is the checkpoint from which the log continues.
//   - A group commit is the writes to one log that one Sync makes durable.
//   - A torn write is an incomplete write that was never acknowledged. Damage is the loss or
//     corruption of data that was durable.
//   - A hole is damage that a peer can fill: committed entries of a known term, or compacted
//     records, are missing. Amnesia is damage after which the replica may have forgotten a vote or
//     the end of its log.
//   - A poisoned log has had a write or fsync fail, and rejects writes until it is reopened.
//
// # Assumptions about the disk
//
//   - Once an fsync of a file has succeeded, the file's contents are durable. Once an fsync of a
//     directory has succeeded, the names in it are durable.
//   - A rename is atomic.
//   - Data that was not fsynced may be present, missing, truncated or zeroed after a crash, page by
//     page and in any order.
//   - A write to one 4 KiB block does not affect other blocks.
//   - Nothing is assumed about the state that a failed fsync leaves.
//
// # Acknowledging a write
//
// A write is acknowledged when Sync reports it durable. Before that, Sync fsyncs the frames and, if
// a new segment was started, the directory. Nothing in a new segment is acknowledged before the
// directory fsync.
//
// # Confirming an fsync on ext4
//
// ext4 alone does not meet the first assumption. After a commit of its journal has failed, an fsync
// that was not waiting for that commit succeeds, although the file's new size or name is lost. So
// each fsync that relies on metadata is followed by a call that fails if the journal has been
// aborted (internal/fsys/fsync_linux.go). Its error counts as a failed fsync.
//
// Slots and groups of the commit journal need no such call. They overwrite blocks whose allocation
// was confirmed earlier.
//
// # Telling a torn write from damage
//
// Every frame has a field, synced, with the highest index known to be durable when the frame was
// written. Slots carry it too. When a log is opened, its durable index is the highest such value in
// the newest valid slot and in the frames that verify, or the newest checkpoint's index if that is
// higher. Older slots do not count, because a truncation may have lowered the value since.
//
// The durable index never exceeds what really was durable. It is raised only after a sync, and it
// is lowered durably before anything is truncated.
//
// If the first bad frame is above the durable index, it therefore belongs to a write that was never
// acknowledged. That is a torn write, and the log is truncated there (internal/format/survey.go).
//
// A bad frame at or below the durable index was once acknowledged. That is damage, which is never
// truncated, served or hidden. The log opens read-only.
//
// # The stated limit
//
// The durable index can lag behind what really was durable, but only by the last group commit, and
// only if neither a slot write nor a later frame reached the disk.
//
// So one case is misjudged. If the power fails before the scratch slot is written back, and exactly
// that last commit is also damaged, the damage reads as a torn write. Closing this gap would cost a
// second fsync per commit.
//
// # Term and vote
//
// A new term or vote is written to the slot that is not the newest durable one, and is fsynced
// before Sync returns. A torn write leaves the other slot intact.
//
// The scratch slot then repeats what was fsynced, so damage to any single slot loses nothing.
//
// # Replacing many fsyncs with a syncfs
//
// When many files are waiting to be synced, one syncfs replaces their fsyncs (internal/fsys/group_sync.go). It
// makes durable everything that was written to the file system before it began, including names.
//
// A file that arrives after a syncfs has begun waits for the next one, even if all of its bytes
// happen to be covered. A file on another disk, reached through a link, gets its own fsync.
//
// A syncfs must not hide a write error. Linux reports each write error on a file system once to
// each descriptor that was open at the time. All logs therefore share one descriptor for syncfs,
// which stays open.
//
// Every syncfs is followed by an fsync of one file, because syncfs succeeds on a file system that
// an error has made read-only.
//
// If a syncfs fails, nothing counts as durable. Each waiting file gets its own fsync, through the
// descriptor that wrote it or one that was opened before the error was first reported. That fsync
// fails for the affected log and poisons it.
//
// The error may also belong to a log that has written but is not waiting yet. So after a failed
// syncfs, only fsyncs are used until the process restarts.
//
// There is one error that syncfs never reports. If delayed allocation fails, Linux drops the pages
// and reports the error only to the fsync or sync_file_range that hits it. One cause is a completely
// full disk, so a syncfs starts only while far more space is free than can be written before it ends
// (internal/fsys/sync_all_linux.go). The other is a corrupt file system. If a syncfs or the kernel's own writeback
// hits that, only the checksums show the loss.
//
// # Closing the files of an idle log
//
// An idle log rests: it closes all its files. A disk error is reported to the descriptors that were
// open when it happened, so a descriptor must not be closed while a write that matters is still in
// flight. The segment is fsynced first, and term and vote were fsynced before Sync returned.
//
// The scratch slot may still be in flight. Losing that write is no worse than tearing it.
//
// Later writes are fsynced through the descriptor that made them.
//
// # Failed writes and fsyncs
//
// A failed write or fsync poisons the log, unless it concerns only a temporary file that was not
// renamed yet. After a failed fsync, the kernel may have marked pages clean that never reached the
// disk, so data that reads correctly may not be durable.
//
// If the same process reopens the log, it trusts nothing above the durable index, and copies the
// last segment to a new file. The exception is a write that only found the disk full, which casts
// no doubt on earlier writes. That log is reopened as if its process had been killed.
//
// Another process cannot know of the failure. It therefore rewrites every entry that it accepts
// above the durable index before it fsyncs them. It does the same with the hard state, unless the
// scratch slot proves that durable.
//
// A failure while opening a log does not poison it. A killed process may have acknowledged entries
// above the highest index known to be durable, so those must not be dropped, and the repair writes
// only what it has read. The next open repeats the repair.
//
// # Installing a snapshot
//
// A single slot write replaces a log with a snapshot (install.go). Until that slot is durable, the
// snapshot's file is a leftover and the old log is intact, including its slots and checkpoints.
//
// Once the slot is durable, it records that the snapshot is being installed. From then on only the
// snapshot's file counts, under either of its two names, whatever else is still in the directory.
//
// The remaining steps only remove, rename and create files, and read nothing that they remove, so
// they can be restarted any number of times. An old checkpoint is thus never paired with a new log,
// nor a new checkpoint with an old log.
//
// The installation ends by making the names durable, and then a new hard state file whose slots all
// say that the log has begun. Until then no entry is appended, and nothing of the write is
// acknowledged. No slot remains that would make the next open redo the installation and erase later
// acknowledged writes, not even a scratch slot that a power loss brings back.
//
// The term and vote of the write that carries the snapshot are in the installing slot, and in every
// later one. The installing slot does not overwrite the newest durable one, so a torn write leaves
// term and vote as they were.
//
// # Empty logs
//
// A log without a checkpoint has amnesia, unless its slots say that it is empty. They say so from
// the creation of such a log until its first snapshot is installed.
//
// Any other content in an empty log contradicts its slots, and is damage.
//
// # Filling holes
//
// A hole is filled by replacing whole files (fill.go). Frames that verify are copied byte for byte,
// and entries from a peer are checked against the terms and offsets around them. The new file takes
// the old one's name once it is durable, so after a crash each segment has either the hole or its
// replacement.
//
// All holes are filled before the replica takes part in Raft again, even those below its newest
// checkpoint. That is simpler than voting with a hole, and it delays nothing that was not already
// lost.
//
// Filling does not change the hard state, which stays true: the restored entries were already
// counted as durable and committed.
//
// Amnesia is never repaired by filling. No peer knows what this replica promised, so none can
// restore its vote or the end of its log.
//
// # Compacted segments
//
// Compacted segments are immutable. A manifest lists the live ones, and is replaced by a rename
// (compacted.go).
//
// The manifest lists only files whose contents and names are durable, and the log's prefix is
// dropped only after the manifest itself is durable.
//
// The base checkpoint records the compacted end that it relies on, so a missing or older manifest
// is detected as damage. If the base is lost, the log's first offset serves as that record
// (compacted_required.go).
//
// Any manifest that reaches that end is valid with any log, because it covers only committed
// records. A manifest from a peer is installed before the snapshot that needs it, and a crash
// between the two is harmless.
//
// Replaced segments are removed only after the directory fsync that makes the new manifest durable.
// An open repeats that fsync before it removes any. If the rename of the manifest fails, or the
// directory fsync before or after it, the log is poisoned and both sets of segments stay. An
// earlier failure costs only the compaction pass.
//
// Once a log is closed, a compaction job that is still running creates, renames and removes no
// file, because the next open generates the same names and may list them in its manifest.
//
// # Derived files
//
// A file of aborted ranges is durable before the checkpoint that lists it (aborted.go). It is
// derived from the entries, so a missing or corrupt one costs only a replay from the base.
//
// The index file is also derived from the entries, and appends to it are never fsynced
// (index_file.go). A record is written only for a closed segment whose entries are durable and
// committed. It is used only if its checksum verifies, its first entry, last entry and size match
// the segment, and its term is not below that of the last entry.
//
// No crash, truncation, snapshot or fill therefore has to update the index file, and a missing or
// corrupt record costs one scan of its segment. An offline repair builds a directory without the
// file. A failed write to it is retried later, and does not poison the log.
//
// Summaries follow the same rules (summary.go). One is used only if its segment's entries, size,
// offsets and newest timestamp match, and its state only if the term does too. A trim copies that
// state into a base, which is durable before any segment is removed.
//
// The terms file covers only committed entries, and is used only if it agrees with the newest
// checkpoint (terms_file.go). With it and the index file, a start reads no closed segment that the
// checkpoint covers (open_closed.go). No torn write can be there, because those entries were durable.
//
// The files of the index by key are durable before they get their names (key_files.go). Package keyindex
// verifies them, and rebuilds what is missing.
//
// # A full disk
//
// Freeing space itself takes space. On a completely full disk the steps keep their usual order: the
// new log start, then the base, then the removals.
//
// The space for them comes from a spare file with no content (internal/fsys/spare.go). That file is never read,
// so nothing above depends on it. If it is used up, or another writer takes the space, the steps
// fail as they would without it, and are retried.
//
// # Creating replicas
//
// A replica's directory is complete and durable before it gets its final name. It has that name
// before the replica is registered, and the replica is registered before its id is used. A
// registered id without a directory therefore means amnesia, unless it is registered as removed.
// The records of removed ids are eventually replaced by one number (directory/register.go). A directory
// that was never registered is deleted only on request, and only if it is unused (directory/unregistered.go).
//
// Records are appended to the register one at a time, each durable before the next, so a bad record
// that is followed by others is damage. A batch of many records is instead written to a new file,
// which atomically replaces the old one.
//
// Replicas that are created concurrently take each step together (directory/creations.go): one syncfs for
// their files, one fsync for their names, and one new register file. A crash leaves each replica
// before or after a step, as if it had been created alone.
//
// That syncfs has its own descriptor, to which every error is also reported. Like the other, it is
// not used again after an error.
//
// # Names left by an earlier process
//
// An earlier process may have created names without fsyncing them. They are visible in the page
// cache, but a power loss could still undo them. A syncfs at startup makes them all durable.
// Without syncfs, each log's directory is fsynced when the log is opened.
//
// # Cluster epochs
//
// A new epoch is on disk before any log of that epoch is created, together with a flag that keeps
// brokers from starting until that log is complete (directory/epoch.go).
//
// A directory adopts an epoch only after its catalog replicas from earlier epochs are removed.
//
// So no such replica is ever opened in the new epoch, and no broker announces an epoch that a power
// loss could undo.
//
// # The commit journal
//
// From feature level 8, Log.Commit appends to the log's segment as usual, but makes a small write
// durable in a journal that all logs share, with one fdatasync for all waiting commits. The journal
// is a physical redo log: a record has the bytes, their position in the segment, and the hard
// state.
//
// Large writes, truncations, snapshots, writes that start a segment, and all writes of the catalog
// sync the log's own files. So does every write that the journal rejects or fails to store.
//
// Everything above still holds for the log's own files. In particular, synced, the durable index in
// a slot, and checkpoints never count what is durable only in the journal.
//
// # Deferred appends
//
// Log.TryCommit puts a small write into the journal and keeps its frames in memory (deferred.go).
// They reach the segment later, many in one write. Until then the log's files look as they may after
// a power loss, whatever ends the process, so replay covers this case too.
//
// Frames are deferred only if the journal has accepted a record with the same bytes. They stay within
// the last segment, whose name is durable. They are written before any other append, truncation or
// snapshot, and before every sync of the log. So no slot, and no release of a generation, makes a
// record obsolete whose frames are only in memory. A log that is closed with deferred frames has
// records that are not obsolete, and is replayed.
//
// Readers take deferred frames from memory, and verify them like any others.
//
// Deferring widens the stated limit, because a killed process leaves no second copy in the page
// cache. Each TickJournal therefore writes all deferred frames (internal/journal/write_behind.go). An append can
// also fail after its commit was acknowledged, and the log then cannot reopen until a replay
// succeeds. So nothing is deferred while the disk is nearly full, and the spare file reserves space
// for the replay.
//
// # Replaying the journal
//
// Replay comes before repair. It rewrites the bytes of the records, syncs the segment, and then
// stores their last index and hard state in a slot. The open then sees what it would see if each
// commit had synced the log's own files.
//
// Replay always writes, because pages that read correctly may have been marked clean.
//
// A record carries the sequence number of the log's newest slot. No slot is written until the log's
// own files hold all its records, so a slot with a higher sequence number makes a record obsolete.
// Such a slot is durable before a truncation, a snapshot or a fill changes a segment, so replay
// cannot undo them.
//
// Replay creates no file, so it cannot undo a deletion. It skips removed replicas, whose ids are
// never reused. It can be repeated.
//
// A replay that needs disk space is postponed if it would leave less than the next start needs.
//
// A failed fsync of a log may drop pages that only the journal has. A log that is closed without a
// final sync therefore keeps its generation of the journal alive until its records are replayed, in
// the background or before it is reopened. While that replay fails, the log does not open, the
// journal fills up, and other logs sync their own files. Removing the replica also releases the
// generation.
//
// # Reusing the journal's space
//
// The journal alternates between two files, one generation each. The identity file names the oldest
// generation that is needed. It names the next one only after every log with records in the old one
// has synced its segment, and has its durable index in a synced slot or in a later record. Only
// then is the old file reused. A log that has synced itself for another reason need not sync again.
//
// Each group of records has the journal's random id, its generation and its position under a
// checksum, so stale data in reused space is never replayed.
//
// Each group starts at a new block, so writing it cannot tear an earlier group.
//
// Deleted records are erased by overwriting released generations with zeros (internal/journal/erase.go). No
// replay reads those, and they share no block with a generation in use. So a crash may leave any part
// of them, and the start that follows removes both files.
//
// # Sharing a slow device
//
// These mechanisms decide when bytes reach the device. None of them makes anything durable, so a wrong
// decision costs only time.
//
//   - Segments are written back while they grow (writeback.go), as the kernel may do at any
//     time. An error counts as a failed fsync, because the next fsync may not repeat it. So after its
//     fsync, a log waits for the result of a writeback that is in progress.
//   - Large reads, compaction and replicas that catch up (catch_up.go) keep few bytes in flight while
//     other logs commit (package device). They write back in the same way, and then fsync as usual.
//   - On a saturated device, more commits bypass the journal (internal/journal/saturation.go), and their fsyncs
//     are ordered in rounds (internal/fsys/sync_rounds.go). Each log still waits for its own fsync.
//   - Commits may wait for space in a full journal (internal/journal/stall.go). They are not acknowledged
//     meanwhile. If a release syncs their log, their records are obsolete before they are written.
//
// # Damage to the journal
//
// A group is durable before the next is written, and none follows a failed one. So an invalid group
// at the end is a torn write, and one before a valid group is damage.
//
// Each group repeats the record headers of the previous one. If a single group is lost, replay
// still raises the durable index, and opening each affected log reveals whether its segment has the
// entries.
//
// Any wider damage, or a missing or truncated file, may have affected any replica except the
// catalog's. Each gets the file journal-lost before the journal is given up, and opens with
// amnesia. Even a damaged journal is kept while any replay fails (internal/journal/damaged.go).
//
// The stated limit applies here too. Damage to only the last groups reads as a torn write, if the
// power failed before their logs were written back, or the process ended while they were deferred.
//
// # The journal, older versions and backups
//
// From before the first record is written until after the last is obsolete, the identity file has a
// version that older programs reject. Closing the directory removes the journal, and so does a
// replay.
//
// An identity file restored from a backup hides no record. Journal files that it does not name are
// replayed if a log needs them, and a generation newer than it allows is damage.
//
// # Why an accepted loss never reuses an offset
//
// `troupe log repair --accept-loss` repairs a damaged replica that is its partition's only voter.
// It replaces each lost entry with a gap entry, so that indices stay consecutive and the entries'
// offset ranges stay contiguous. The next offset after the repair is at or above every offset that
// a client can have seen, for the following reasons.
//
// A client sees an offset only once its entry is durable. The offset is therefore in an entry that
// verifies or in a lost one. The repair keeps every entry that verifies, at its index.
//
// If a hole is followed by something that records an offset (a batch, an older gap or a
// checkpoint), it ends exactly at that offset, because offsets were assigned contiguously. A hole
// is split at a checkpoint, because a restart from the checkpoint must find the log at the
// checkpoint's offset.
//
// If nothing of that kind lies between a hole and the end of the log, the hole takes 2³¹ offsets
// for each of its entries. No batch can hold more.
//
// The end of the log is itself uncertain if it is below the durable index, or if no hard state
// records that index. The last group commit may then have made entries durable of which no trace
// remains. So the last hole takes 2³¹ offsets for as many entries as one group commit can hold, and
// the term is raised past as many elections. The end is also uncertain after the loss of the commit
// journal, and the margin then includes as many entries as a journal of 128 MiB can hold. One log
// has at most one segment of them in a journal of any size.
//
// That margin covers everything within the stated limit. A log whose lost end is indistinguishable
// from a torn write is not a case for repair.
//
// The repair is rejected if this calculation has no starting point (no checkpoint or no directory),
// or runs out of offsets.
//
// It is also rejected for a replica with peers. They still have what this replica lost, and a gap
// must not replace their entries. A lost entry may have added peers, so cmd/troupe also checks the
// catalog.
//
// In a compacted log, a hole below the compacted end costs no record, and the offsets after a lost
// end begin above the compacted end. A compacted segment loses only its corrupt blocks, which
// become jumps between batches; the compacted end is unchanged. A lost manifest is rebuilt only
// from segments that do not overlap (internal/offline/compacted_repair.go).
//
// The loss is not hidden: a reader continues after the gap and learns its bounds. Other effects of
// the lost entries may be undone too, namely a log start that is in no checkpoint yet, and producer
// state. The original directory is moved aside whole, and is never modified.
//
// # Guide to the source
//
// The packages in internal/ know nothing of a Log. Each may import those above it in this list:
//
//   - format: the bytes and names of the files, and what tells a torn write from damage. Start here.
//   - device: paces background work by the load of the disk.
//   - fsys: file operations, shared syncs, tidwall's buffers, and the spare for a full disk.
//   - hardstate: writes the slots.
//   - journal: the commit journal and its replay.
//   - offline: inspects and repairs logs that no broker has open.
//
// aliases.go has the names that other packages use of them. Package directory has the data directory, which
// opens its logs through config.go and shared.go. This package has the Log:
//
//   - Writing: log.go appends and syncs, and segment_span.go starts segments by age. commit.go
//     decides what goes into the journal, deferred.go defers appends, and writeback.go sends them to
//     the device early.
//   - Opening and repair: open.go recovers a log after a crash. fill.go restores damaged entries.
//   - Removing entries: truncate.go removes a suffix, drop_front.go removes a deleted prefix, and
//     install.go replaces the whole log with a snapshot. summary*.go and expiry.go let retention
//     delete segments unread.
//   - Reading: reader.go reads entries and batches, read_buffers.go pools the buffers of fetches,
//     and scrub.go verifies data that is not otherwise read.
//   - Lookups: segment_table.go finds a segment by entry, size or time in logarithmic time,
//     index_file.go stores the bounds of closed segments, and find_time.go uses both. index.go
//     locates an entry within a segment, and index_cache.go limits the memory for that.
//   - Memory: open_memory.go bounds what the logs that are being opened hold together, and
//     large_buffers.go the garbage of large reads.
//   - Queues: queue_entries.go lets lookups skip long runs of queue entries, and retention.go
//     leaves them out of retention.bytes.
//   - Compaction: compacted*.go store and read compacted segments.
//   - Resources: release_memory.go frees an idle log's memory and files, and awake.go limits how many
//     logs have open files.
package wal
