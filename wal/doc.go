// Package wal remembers: a replica's entries, its vote and its checkpoints, in files that carry checksums, verified at
// every read. It is the only room that touches log files and the only one that imports tidwall/wal, around which it adds
// what that library lacks: checksums, repair, fsyncs of directories, safe truncation and reads beside a writer.
//
// It never decides what to write, reads no clock, draws no random number (but a node id, from a source it is given),
// starts no goroutine, and never changes a byte of a log that is damaged but to give back what is missing.
//
// # The crash argument
//
// What is assumed of the disk: an fsync that returned makes the file's bytes durable; an fsync of a directory its names;
// a rename is atomic; whatever was not fsynced may be there, missing, cut, or zero, page by page and in any order; a write
// to one 4 KiB block leaves the others alone. Nothing is assumed about what a failed fsync left.
//
//   - Acknowledged means: frames fsynced, the directory fsynced if a segment began, and then reported by Sync. Before the
//     directory is fsynced, nothing in a new segment is reported.
//   - Where many files wait at one time, a syncfs takes the place of their fsyncs (group_sync.go). It makes durable whatever was
//     written to that file system before it began, names included; a file that comes later waits for the next one, even if all
//     of its bytes happen to be covered. A file behind a link to another disk has its own fsync.
//   - An error must not get lost on that way. Linux tells a descriptor of each write error on its file system since it was
//     opened, once: so one descriptor is kept for all. An fsync of one file follows each syncfs, for a file system that an error
//     has made read-only lets a syncfs succeed. After an error nothing counts as durable: each file that waits has its own
//     fsync, through the descriptor it was written by, or one opened before anybody was told; that poisons the log it concerns.
//     It may concern a log that writes and does not wait yet, so from then on there are fsyncs only, until a restart.
//   - Of one error Linux tells nobody but the fsync that meets it: a file system finds no room for pages that it had promised room to, and
//     drops them. That takes a disk that is full to the last. So a syncfs begins only while far more is free than anybody writes
//     before it ends (sync_all_linux.go).
//   - Every frame carries synced, the highest index known durable when it was written; slots carry it too. At opening the
//     highest of all that verify is the durable index. It is never above what was really durable, because it is only ever
//     set after Sync, and lowered durably before anything is cut.
//   - So the first bad frame above it belongs to a write that was never reported: a tear, cut off (repair.go). A bad frame
//     at or below it was reported once: damage, which is never cut, never served and never hidden. The log then opens for
//     reading only.
//   - It can be below what was durable only by the last group commit, if neither a slot write nor a later frame reached
//     the disk: damage to exactly that commit, together with a power failure before the scratch slot was written back,
//     reads as a tear. This is the stated limit; a second fsync per commit would be the price of closing it.
//   - Term and vote go to the slot that is not the newest durable one and are fsynced before Sync returns. A torn write
//     leaves the other; the scratch slot repeats what was fsynced, so that damage to any one slot loses nothing.
//   - A log that rests has no file open. An error of the disk's is told to descriptors that were there when it happened, so nothing
//     that counts may be on its way when one is closed: the segment is fsynced first, and term and vote were before Sync returned.
//     The scratch slot may be on its way; losing it is as good as tearing it. What is written next is fsynced through the
//     descriptor that wrote it.
//   - After a failed write or fsync the log is poisoned. The next opening in this process believes nothing above the
//     durable index and copies the last segment to a new file. An opening in another process cannot know; it writes again
//     whatever it believes above the durable index, and the hard state, before it fsyncs, because the pages may have been
//     marked clean. A failed opening poisons nothing: what a killed process acknowledged may lie above the highest index
//     known durable, and a repair writes only what was read; the next opening repairs anew.
//   - A snapshot replaces a log by one slot write (install.go). Before that slot is durable the snapshot's file is a leftover
//     and the old log stands whole, its slots and checkpoints untouched. From then on only that file counts, under either of
//     its two names, whatever else is still in the directory, because the slot says that it is being installed; finishing
//     only removes, renames and creates, reads nothing of what it removes, and can be begun anew any number of times. So an
//     old checkpoint never stands beside a new log, nor a new one beside an old log. Nothing is written behind the snapshot,
//     nor anything of it reported, before the names are durable and then a hard state file whose slots all say that the log
//     has begun: none is left, not even a scratch slot that a power loss brings back, by which the next opening would wipe
//     what was acknowledged since.
//   - Term and vote of the write that brings the snapshot are in that same slot, and in every slot written since. It goes to
//     the place that does not hold the newest durable one, so that a torn one leaves term and vote as they were.
//   - A log without a checkpoint has forgotten, unless its slots say that it is empty: they do from its birth until its first
//     snapshot is installed. Anything else in an empty log contradicts them, and is damage.
//   - A hole is filled by whole files (fill.go): what verified is copied byte by byte, what a peer gave is held to the terms and
//     offsets around it, and the new file takes the name of the old one when it is durable. A crash leaves the hole or what
//     fills it, segment by segment. All holes are filled before the log takes part again, those below its newest checkpoint,
//     too: simpler than voting with a hole, and nothing waits for it that was not lost already. The hard state is not touched,
//     for it tells of nothing new; what has been forgotten, an end or a vote, is never filled, because no peer knows what this
//     replica promised.
//   - An epoch of the cluster (epoch.go) is on disk before a log of it begins, with a mark that keeps brokers out until that log
//     is whole; and it is adopted only after the replicas that were of an earlier one are removed. So none of theirs is ever
//     opened in it, nor does a broker speak of an epoch that a power loss takes back.
//   - Compacted segments are immutable, and a manifest that is replaced by a rename says which of them count (compacted.go). It
//     lists only files whose content and names are durable, and the log's front is dropped only after it is durable itself. The
//     base checkpoint records the compacted end that it relies on, so a missing or older manifest is damage. Any manifest that
//     reaches that far is valid with any log, because it holds only committed records: one from a peer is installed before the
//     snapshot that needs it, and a crash between the two is harmless. If the base is lost, the first offset of the log takes
//     the place of that record (compacted_required.go).
//   - Replaced compacted segments are removed only after the directory fsync that makes the new manifest durable; opening repeats
//     that fsync first. If it fails, the log is poisoned and both sets stay. A failure before it costs only the pass. A closed log's
//     store changes no name, because the next opening produces the same names and may list them.
//   - Files of aborted ranges are durable before the checkpoint that lists them (aborted.go). They are derived from the entries, so
//     a missing or corrupt one costs only a replay from the base.
//   - The index file is derived from the entries too, and appends to it are never fsynced (index_file.go). A record is written
//     only for a closed segment whose entries are durable and committed. It is used only if its checksum, first and last
//     entry, size and term match the log. So no crash, truncation, snapshot or fill has to update the file, and a missing or
//     corrupt record costs one scan of its segment. An offline repair builds a directory without the file. A failed write
//     to it is retried later, and does not poison the log.
//   - A disk that is full to the last byte is freed by what takes room itself, in the same order as ever: the log start first, then
//     the base, then the removals. The room comes from a file that holds nothing (spare.go). It is never read, so nothing above
//     depends on it; where it is used up, or taken by others, the steps fail as without it, and are tried again.
//   - The register takes a record at a time, each durable before the next, so that a bad one with others behind it is damage. Many
//     at one time come in a new file, which takes the place of the old one whole.
//   - Names: a replica's directory is complete and durable before it gets its name, has its name before it is registered,
//     and is registered before its id is used. A registered id without its directory has forgotten (amnesia).
//   - What an earlier process left in the page cache may be gone after a power loss: names that it gave and did not fsync. A syncfs at the
//     start makes all of them durable; where there is none, each log's directory has an fsync when it is opened.
//   - Replicas that begin at one time take each of these steps together (births.go): one syncfs for their files, one fsync for
//     their names, one new file for the register. A crash leaves each of them before or behind a step, as if it had begun alone. That
//     syncfs has a descriptor of its own, which is told of every error, and is given up after one like the other.
//
// # The commit journal
//
// From feature level 8, Log.Commit appends to the log's segment as usual, but makes a small write durable in a
// journal that all logs share, with one fdatasync for all that wait. The journal is a physical redo log: a record
// has the bytes, their position in the segment, and the hard state. Large writes, truncations, snapshots, writes
// that start a segment, and all writes of the catalog sync the log's own files. So does every write that the
// journal refuses or fails to store.
//
//   - Everything above still describes the log's own files. In particular synced, the durable index in a slot,
//     and checkpoints never count what is durable only in the journal.
//   - Replay comes before repair. It writes the bytes of the records again, syncs the segment, and then stores their
//     last index and hard state in a slot. The opening then sees what it would see if each commit had synced the
//     log's own files. Replay always writes, because pages that read correctly may have been marked clean.
//   - A record carries the sequence of the log's newest slot. No slot is written until the log's own files hold all
//     its records, so a slot with a higher sequence makes a record obsolete. Such a slot is durable before a
//     truncation, a snapshot or a fill changes a segment, so replay cannot undo them. Replay creates no file, so
//     it cannot undo a deletion, and it skips removed replicas, whose ids are never reused. It can be repeated.
//   - The journal alternates between two files, one generation each. The identity file names the oldest generation
//     that is needed. It names the next one only after every log with records in the old one has synced its segment,
//     and has its durable index in a synced slot or in a later record. Only then is the old file reused.
//   - Each group of records has the journal's random id, its generation and its position under a checksum, so
//     nothing in reused space is replayed. It starts at a new block, so it cannot tear an earlier group.
//   - A group is durable before the next is written, and none follows a failed one. So an invalid group at the end
//     is a torn write, and one before a valid group is damage. Each group repeats the record headers of the previous
//     one. If a single group is lost, replay still raises the durable index, and the opening of each affected log
//     finds out whether its segment has the entries.
//   - Any wider damage, or a missing or truncated file, may have hit any replica except the catalog's. Each gets the
//     file journal-lost before the journal is given up, and opens with amnesia. A damaged journal, too, is kept
//     while any replay fails (journal_damaged.go).
//   - A replay that needs disk space is postponed if it would leave less than the next start needs.
//   - The stated limit applies here, too: damage to nothing but the last groups, together with a power failure before
//     their logs were written back, reads as a torn write.
//   - A failed fsync of a log may drop pages that only the journal has. A log that is closed without a final sync
//     therefore keeps its generation alive until its records are replayed, in the background or before it is opened
//     again. While that fails, the log does not open, the journal fills up, and other logs sync their own files.
//     Removing the replica ends that, too.
//   - The identity file has a version that older programs refuse from before the first record until after the last
//     one is obsolete. Closing the directory removes the journal, and so does a replay. An identity file from a
//     backup hides no record: files that it does not name are replayed if a log needs them, and a generation that
//     is newer than it allows is damage.
//
// # Why an accepted loss gives no offset twice
//
// A log whose damage is accepted (`troupe log repair --accept-loss`, one replica that votes alone) goes on with a gap in place
// of each entry that is lost, so that indices stay consecutive and offsets dense in entries. The next offset after the repair
// is at or above every offset that anybody can have been told of:
//
//   - An offset is told when its entry is durable. So it lies in an entry that verifies, or in a lost one. The log keeps every
//     entry that verifies, in its place.
//   - A hole with something behind it that tells offsets (a batch, an older gap, a checkpoint) ends exactly where that begins:
//     offsets were dense when they were given. A hole is parted at a checkpoint, for a restart from it must find the log there.
//   - A hole with nothing of that kind behind it, but the end of the log, takes 2³¹ offsets for each of its entries: no batch
//     can count more.
//   - Where the end itself is in doubt (it lies below what is known durable, or no hard state tells what was), more entries may
//     have been durable than anything knows: those of the last group commit. The last hole takes 2³¹ offsets for as many
//     entries as one can hold, and the term rises above as many elections. That covers whatever the limit stated above
//     covers. A log whose end cannot be told from a tear is no matter for a repair.
//   - Where that reckoning has no ground to start from (no checkpoint, no directory) or no offset left, the repair is refused.
//     So it is for a replica with peers, which are whole where this one is not, and whose entries a gap must not replace. A
//     lost entry may have given it some: the catalog is asked, too (cmd/troupe).
//
// In a compacted log, a hole below the compacted end costs no record, and the offsets after a lost end begin above the compacted
// end. A compacted segment loses only its corrupt blocks, which become jumps between batches; the compacted end stays. A lost
// manifest is rebuilt only from segments that do not overlap (offline_compacted_repair.go).
//
// What was given up is told: a reader goes on behind the gap and learns its bounds. What the lost entries did besides can come
// undone with them: a log start that no checkpoint holds yet, and what was known of producers. What was found is moved aside
// whole, and is never changed.
//
// # Where to start
//
// frame.go draws the bytes, repair.go decides between tear and damage; both are pure, and simulation's disk uses them. log.go writes, group_sync.go
// makes durable what many write, births.go what many begin with, and open.go repairs. truncate.go cuts the end off, drop_front.go what was
// deleted, and install.go replaces it all by a snapshot. fill.go puts back what was damaged, as segment_repair.go decides. release_memory.go lets
// go of memory and files, and awake.go bounds what all logs hold of both. reader.go reads, scrub.go verifies what nobody reads, spare.go has room for
// a full disk, owner.go leaves files to their owner. compacted*.go store and read compacted segments.
//
// segment_table.go finds a segment by entry, size or time in logarithmic time, index_file.go stores the bounds of closed segments,
// and find_time.go uses both. index.go locates an entry within a segment, and index_cache.go limits the memory for that.
// queue_entries.go lets lookups skip long runs of queue entries, and retention.go leaves them out of retention.bytes.
//
// tail.go lends tidwall its buffers, and read_buffers.go pools those of fetches.
//
// journal_format.go draws the bytes of the commit journal. journal_log.go decides what goes into it, journal.go forms the groups,
// journal_flush.go frees its space, and journal_replay.go and journal_recovery.go replay it.
//
// The offline_*.go files work on logs at rest: offline_inspect.go looks at them, offline_loss.go tells what their damage costs, offline_repair.go repairs
// them, and offline_compacted*.go do all three for compacted segments.
//
// directory.go and replicas.go hold the logs of a broker; register.go and identity.go what must outlive them; epoch.go is for the day on which the
// catalog is lost. reservations.go and markers.go keep a copy of a directory from replacing the original.
package wal
