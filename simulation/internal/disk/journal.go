package disk

import (
	"bytes"
	"fmt"

	"troupe/partitions/id"
	"troupe/wal"
)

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
	if len(records) == 0 || superseded(records, p.syncedBytes(HardStateFile)) {
		return false
	}
	for i := len(records) - 1; i >= 0; i-- { // the newest is the likeliest
		r := &records[i]
		if found, same := findBatch(r.Bytes, r.Replica, base, sent); found {
			return same && p.durable[SegmentFile(r.Segment)] != nil
		}
	}
	return false
}

// markReplay counts what the journal holds for a broker that starts, and reports whether it has records.
func (m *fileTracker) markReplay(checks *Checks) bool {
	_, journal := parseJournal(m.top.capturedBytes)
	if len(journal.Records) == 0 {
		return false
	}
	for name, directory := range m.top.names["replicas"].names { // any order: only counted
		_, r, ok := ParseReplicaDirectory(name)
		records := journal.Records[r]
		if !ok || len(records) == 0 {
			continue
		}
		if superseded(records, directory.capturedBytes(HardStateFile)) {
			checks.Count(EventJournalObsolete, len(records))
			continue
		}
		for _, record := range records {
			segment := directory.capturedBytes(SegmentFile(record.Segment))
			if !bytes.HasPrefix(segment[min(record.At, int64(len(segment))):], record.Bytes) {
				checks.count(EventJournalReplayed)
			}
		}
	}
	return true
}

// ParseReplicaDirectory is the inverse of ReplicaDirectory, for the last element of the path.
func ParseReplicaDirectory(name string) (p id.Partition, r id.Replica, ok bool) {
	var topic, replica uint64
	_, err := fmt.Sscanf(name, "t%d-p%d-r%d", &topic, &p.Number, &replica)
	p.Topic, r = id.TopicID(topic), id.Replica(replica)
	return p, r, err == nil && "replicas/"+name == ReplicaDirectory(p, r)
}

// isJournal reports whether a name in a data directory is one of the journal's files.
func isJournal(name string) bool {
	names := wal.JournalFiles()
	return name == names[0] || name == names[1]
}

// reusesJournal reports whether a write to a journal file puts the first group of a generation over
// an older one.
func reusesJournal(p *inode, at int64) bool {
	return at == PageSize && len(p.file.synced) > PageSize && p.file.synced[PageSize] != 0
}
