package simulation

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"time"

	"troupe/actors"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal"
)

// JournalOptions configure wal's commit journal. They are zero for the twin, which has none.
type JournalOptions struct {
	Bytes       int64         // the size of both files; so small that space is reused often, and sometimes runs out
	RecordBytes int           // larger commits sync their own log
	Age         time.Duration // after which logs are synced in the background
	Damage      int           // the percentage of power losses that damage the journal
}

// saturatedPercent is the share of the time in which wal is told that its device lacks bandwidth.
const saturatedPercent = 25

func drawJournal(r *rand.Rand) JournalOptions {
	o := JournalOptions{
		Bytes: 1 << between(r, 16, 19), RecordBytes: 1 << between(r, 9, 14),
		Age: time.Duration(between(r, 200, 4000)) * time.Millisecond,
	}
	if chance(r, 40) {
		o.Damage = 50
	}
	return o
}

// The recorder hides the optional interfaces of the disk below it, so it forwards them.
var (
	_ actors.JournalDisk  = (*logRecorder)(nil)
	_ actors.LeveledDisk  = (*logRecorder)(nil)
	_ actors.DeferringLog = committingLog{}
)

// SetFeatureLevel implements actors.LeveledDisk.
func (d *logRecorder) SetFeatureLevel(level id.Level) {
	disk, ok := d.brokerDisk.(*RealDisk)
	if !ok {
		return
	}
	if w := d.broker.world; w.load && disk.level != 0 && disk.level < wal.JournalLevel && level >= wal.JournalLevel {
		w.marks.count(MarkJournalUpgraded)
	}
	disk.level = max(disk.level, level)
	disk.SetFeatureLevel(level)
}

// UseJournal implements actors.JournalDisk.
func (d *logRecorder) UseJournal(run func(job func()), report func(error)) {
	if disk, ok := d.brokerDisk.(*RealDisk); ok {
		disk.UseJournal(run, report)
	}
}

// TickJournal implements actors.JournalDisk.
func (d *logRecorder) TickJournal(now time.Duration) {
	if disk, ok := d.brokerDisk.(*RealDisk); ok {
		disk.TickJournal(now)
	}
}

// committingLog is a recordedLog on real files.
type committingLog struct{ *recordedLog }

// Commit implements actors.CommitLog.
func (l committingLog) Commit(original []partitions.Write, done func(error)) {
	writes := copyPayloads(original)
	l.appending(writes)
	pending := true // the writes are not recorded, and have not failed
	l.Log.(*realLog).Commit(original, func(err error) {
		if pending && err == nil {
			l.appended(writes)
		}
		pending = false
		if err == nil {
			l.madeDurable()
		}
		done(err)
	})
	if pending { // they are in the log, and wait for the journal
		pending = false
		l.appended(writes)
	}
}

// TryCommit implements actors.DeferringLog.
func (l committingLog) TryCommit(writes []partitions.Write, done func(error)) bool {
	log := l.Log.(*realLog)
	taken := log.TryCommit(writes, func(err error) {
		if log.noted(err) == nil {
			l.madeDurable()
		}
		done(err)
	})
	if taken { // no job has run yet, so nothing has reached the disk
		copies := copyPayloads(writes)
		l.appending(copies)
		l.appended(copies)
	}
	return taken
}

// Commit implements actors.CommitLog.
func (l *realLog) Commit(writes []partitions.Write, done func(error)) {
	l.Log.Commit(writes, func(err error) { done(l.appended(writes, err)) })
}

const identityFile = "identity"

// parseJournal parses a data directory's journal, using read to get its files. The result is empty
// if there is none.
func parseJournal(read func(name string) []byte) (wal.JournalState, *wal.JournalContents) {
	identity, err := wal.ParseIdentity(read(identityFile))
	if err != nil || identity.Journal.ID == 0 {
		return wal.JournalState{}, &wal.JournalContents{}
	}
	names := wal.JournalFiles()
	return identity.Journal, wal.ParseJournal(identity.Journal, [2][]byte{read(names[0]), read(names[1])})
}

// syncedBytes returns the durable contents of a file in the directory, or nil.
func (p *inode) syncedBytes(name string) []byte {
	if inside := p.durable[name]; inside != nil {
		return inside.file.synced
	}
	return nil
}

// capturedBytes returns what a file of the directory held when it was last captured, or nil.
func (p *inode) capturedBytes(name string) []byte {
	if inside := p.names[name]; inside != nil {
		return inside.file.data
	}
	return nil
}

// superseded reports whether a hard state file makes a replica's records obsolete.
func superseded(records []wal.JournalRecord, hardState []byte) bool {
	slot, err := wal.ParseSlots(hardState)
	return err == nil && slot.Sequence > records[len(records)-1].Sequence
}

// journaled reports whether a replay of records would put a batch into the replica's directory p
// after any power loss.
func (p *inode) journaled(records []wal.JournalRecord, base id.Offset, sent []byte) bool {
	if len(records) == 0 || superseded(records, p.syncedBytes(hardStateFile)) {
		return false
	}
	for i := len(records) - 1; i >= 0; i-- { // the newest is the likeliest
		r := &records[i]
		if found, same := findBatch(r.Bytes, r.Replica, base, sent); found {
			return same && p.durable[segmentFile(r.Segment)] != nil
		}
	}
	return false
}

// markReplay counts what the journal holds for a broker that starts, and reports whether it has records.
func (m *fileTracker) markReplay(marks *Marks) bool {
	_, journal := parseJournal(m.top.capturedBytes)
	if len(journal.Records) == 0 {
		return false
	}
	for name, directory := range m.top.names["replicas"].names { // any order: only counted
		_, r, ok := parseReplicaDirectory(name)
		records := journal.Records[r]
		if !ok || len(records) == 0 {
			continue
		}
		if superseded(records, directory.capturedBytes(hardStateFile)) {
			marks[MarkJournalObsolete] += len(records)
			continue
		}
		for _, record := range records {
			segment := directory.capturedBytes(segmentFile(record.Segment))
			if !bytes.HasPrefix(segment[min(record.At, int64(len(segment))):], record.Bytes) {
				marks.count(MarkJournalReplayed)
			}
		}
	}
	return true
}

// parseReplicaDirectory is the inverse of replicaDirectory, for the last element of the path.
func parseReplicaDirectory(name string) (p id.Partition, r id.Replica, ok bool) {
	var topic, replica uint64
	_, err := fmt.Sscanf(name, "t%d-p%d-r%d", &topic, &p.Number, &replica)
	p.Topic, r = id.TopicID(topic), id.Replica(replica)
	return p, r, err == nil && "replicas/"+name == replicaDirectory(p, r)
}

// isJournal reports whether a name in a data directory is one of the journal's files.
func isJournal(name string) bool {
	names := wal.JournalFiles()
	return name == names[0] || name == names[1]
}

// reusesJournal reports whether a write to a journal file puts the first group of a generation over
// an older one.
func reusesJournal(p *inode, at int64) bool {
	return at == pageSize && len(p.file.synced) > pageSize && p.file.synced[pageSize] != 0
}
