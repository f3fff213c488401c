package simulation

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/simulation/internal/disk"
	"troupe/simulation/oracle"
	"troupe/wal"
)

// This file checks that deleted records are never served again, and that they leave the disks.

const (
	erasureDeadline = time.Minute
	erasurePoll     = time.Second
)

// reportedStart is the highest log start of a partition that a leader has reported to a client.
type reportedStart struct {
	offset id.Offset
	term   id.Term
	at     time.Duration
}

// reportStart records the log start in a leader's successful response.
func (w *World) reportStart(p id.Partition, start id.Offset, term id.Term) {
	if g := w.replicas.group(p); start > g.reported.offset {
		g.reported = reportedStart{start, term, w.scheduler.Now()}
	}
}

// DeleteRecords implements exchange.Broker.
func (r readRecorder) DeleteRecords(p id.Partition, d partitions.DeleteRecords, done func(partitions.DeleteAnswer)) {
	r.Router.DeleteRecords(p, d, func(a partitions.DeleteAnswer) {
		if a.Err == nil {
			r.broker.world.reportStart(p, a.LogStart, a.Term)
		}
		done(a)
	})
}

// watchDeleted returns the check of a fetch that starts now.
func (w *World) watchDeleted(p id.Partition, offset id.Offset) func(*partitions.FetchAnswer) {
	known, invoked := w.replicas.group(p).reported, w.scheduler.Now()
	return func(a *partitions.FetchAnswer) {
		if a.Err == nil && !a.Follower {
			w.reportStart(p, a.LogStart, a.Term)
		}
		switch {
		case len(a.Batches) == 0 || offset >= known.offset:
		case w.damageMap.sole(p) != nil: // the log start may be lost
		case a.Follower && (a.Term < known.term || invoked < known.at+replica.ReadLease):
		case !a.Verified && a.Term < known.term && w.mayBeStale(p, invoked): // from a deposed leader
		default:
			w.violate(oracle.NewViolation("deleted-served",
				"%v served offset %d in term %d (error: %v), but a client was told at %s that its log starts at %d",
				p, offset, a.Term, a.Err, oracle.Moment(known.at), known.offset))
		}
	}
}

// awaitErasure runs until no real file of a connected broker has records that must leave the disk.
func (w *World) awaitErasure() {
	if !w.realFiles || w.over() {
		return
	}
	w.emptyPartition()
	for end := w.scheduler.Now() + erasureDeadline; !w.over(); {
		left := ""
		for _, b := range w.cluster.brokers {
			if left == "" && b.Up() && !b.dark && !b.absent {
				left = b.deletedOnDisk()
			}
		}
		if left == "" {
			return
		}
		if w.scheduler.Now() >= end {
			w.violate(oracle.NewViolation("not-erased", "%v after the cluster has settled, %s", erasureDeadline, left))
		}
		w.scheduler.Run(w.scheduler.Now()+erasurePoll, w.over)
	}
}

// emptyPartition tries to trim one partition to its end. All have just been written to, so otherwise
// no last segment would have to go.
func (w *World) emptyPartition() {
	for _, t := range w.topics {
		p := id.Partition{Topic: t.ID}
		if b, leader := w.cluster.leads(p); leader != nil && !t.Deleted {
			end := leader.owner.Status().HighWatermark
			w.history.Trims = append(w.history.Trims,
				&oracle.Trim{Partition: p, Before: end, Invoked: w.scheduler.Now(), Completed: oracle.Never})
			b.node.Router().DeleteRecords(p, partitions.DeleteRecords{Before: end}, func(partitions.DeleteAnswer) {})
			w.scheduler.Run(w.scheduler.Now()+erasurePoll, w.over)
			return
		}
	}
}

// deletedOnDisk describes a file with records of a purged topic, a segment with only deleted
// records, or a journal with records that have left their log. It returns "" if there is none.
func (b *Broker) deletedOnDisk() string {
	w, state := b.world, b.node.Router().Catalog()
	kept := map[id.Replica]string{} // the first segment that each replica has
	for _, directory := range globFiles(b.drive.Path(), "replicas", "*") {
		p, r, ok := disk.ParseReplicaDirectory(filepath.Base(directory))
		segments := globFiles(directory, "0*")
		if kept[r] = ""; !ok || len(segments) == 0 {
			continue
		}
		kept[r] = filepath.Base(segments[0])
		if p.Topic < catalog.FirstUserTopic {
			continue
		}
		if w.deleted[p] && state.StoredTopic(p.Topic) == nil {
			return fmt.Sprintf("%s has replica %d of %v, whose topic is purged", b.name, r, p)
		}
		_, leader := w.cluster.leads(p)
		if leader == nil || w.damageMap.unrepaired(r) {
			continue
		}
		if name, end := firstRecords(segments, r); end > 0 && end <= leader.owner.Status().LogStart {
			return fmt.Sprintf("%s has segment %s of %v, whose records end at offset %d and are all deleted",
				b.name, name, p, end)
		}
	}
	for _, path := range globFiles(b.drive.Path(), "journal-[01]") {
		for _, r := range journalRemains(readFile(path)) {
			if first, held := kept[r.Replica]; (!held || disk.SegmentFile(r.Segment) < first) && recordsEnd(r.Bytes, r.Replica) > 0 {
				return fmt.Sprintf("%s of %s has entry %d of replica %d, which has left its log",
					filepath.Base(path), b.name, r.Last, r.Replica)
			}
		}
	}
	return ""
}

// firstRecords returns the name and the end offset of the first segment that has records.
func firstRecords(segments []string, owner id.Replica) (name string, end id.Offset) {
	for _, path := range segments {
		if end = recordsEnd(readFile(path), owner); end > 0 {
			return filepath.Base(path), end
		}
	}
	return "", 0
}

// recordsEnd returns the offset after the last batch among some frames, or 0.
func recordsEnd(frames []byte, owner id.Replica) (end id.Offset) {
	disk.EachFrame(frames, owner, func(_, _ int, f wal.Frame) {
		if h, err := batch.ParseHeader(f.Entry.Payload); f.Entry.Type == partitions.EntryBatch && err == nil {
			end = h.NextOffset()
		}
	})
	return end
}

// journalRemains returns the records of all groups in a journal file. Unlike a replay, it also finds
// those of released generations.
func journalRemains(file []byte) (all []wal.JournalRecord) {
	const magic, idAt, generationAt, lengthAt = "\xf5TRJ", 16, 24, 12 // see wal/internal/format/journal.go
	le, only := binary.LittleEndian, make([]byte, len(file))
	for at := disk.PageSize; at+disk.PageSize <= len(file); at += disk.PageSize {
		group := file[at:]
		if !bytes.HasPrefix(group, []byte(magic)) {
			continue
		}
		n := copy(only[at:], group[:min(int(le.Uint32(group[lengthAt:])), len(group))])
		state := wal.JournalState{ID: le.Uint64(group[idAt:]), Generation: le.Uint64(group[generationAt:])}
		records := wal.ParseJournal(state, [2][]byte{only, only}).Records
		for _, r := range slices.Sorted(maps.Keys(records)) {
			for _, record := range records[r] {
				record.Bytes = bytes.Clone(record.Bytes)
				all = append(all, record)
			}
		}
		clear(only[at : at+n])
	}
	return all
}

func globFiles(parts ...string) []string {
	paths, err := filepath.Glob(filepath.Join(parts...))
	panicOnError(err)
	return paths
}

func readFile(path string) []byte {
	b, err := os.ReadFile(path)
	panicOnError(err)
	return b
}
