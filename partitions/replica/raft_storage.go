package replica

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
)

// raftStorage implements raft.Storage, which Raft calls synchronously. It mostly serves from
// memory: terms are kept as runs, and the tail holds the unapplied entries. It reads the disk only
// to replay after a restart, and for lagging followers unless the owner does that (backlog.go).
type raftStorage struct {
	log    *raftLog
	state  partitions.HardState
	newest *partitions.Checkpoint
	base   func() *partitions.Checkpoint // what the log continues from; nil if it has no base yet
	// applied returns the last applied index. Raft reads entries at or below it only for followers.
	applied func() id.Index
	catchUp *catchUpReads
	// background is Options.BackgroundReads.
	background bool
}

// raftLog is the log as Raft sees it: every entry that was appended, whether or not it is durable.
//
// Invariant: first ≤ last + 1, terms are sorted by index, and tail holds every unapplied entry that
// was appended since the log was opened.
type raftLog struct {
	disk        partitions.Log
	first, last id.Index
	base        partitions.TermStart // the entry before first
	terms       []partitions.TermStart
	tail        tail
	changed     id.Index // no configuration change follows this index
	queued      id.Index // the last queue entry appended since the log was opened, or 0
	baseMissing bool     // a follower needs the base checkpoint, which is missing or corrupt here
	damage      error    // the read error that may make Raft panic
	points      pointReads
}

// newRaftLog starts Raft's view at the base. A new peer gets the base as its snapshot, and then
// every later entry, because checkpoints do not contain records.
func newRaftLog(disk partitions.Log, found partitions.Recovered, tailBytes int) *raftLog {
	l := &raftLog{disk: disk, first: found.First, last: found.Last, terms: slices.Clone(found.Terms)}
	if c := found.Base; c != nil {
		l.base = partitions.TermStart{Index: c.Index, Term: c.Term}
	}
	l.tail = newTail(l.last+1, tailBytes)
	return l
}

// InitialState implements raft.Storage.
func (s *raftStorage) InitialState() (*pb.HardState, *pb.ConfState, error) {
	h := &pb.HardState{Term: new(uint64(s.state.Term)), Vote: new(uint64(s.state.Vote)), Commit: new(uint64(s.state.Commit))}
	if s.newest == nil {
		return h, &pb.ConfState{}, nil
	}
	return h, confState(s.newest.Configuration), nil
}

// Entries implements raft.Storage. It reports a read error as ErrCompacted, the only error that
// Raft tolerates, and stores the cause in damage in case Raft panics anyway. While the catch-up
// quota is exhausted it returns no entries for a lagging follower. Raft then sends none, and
// retries on the follower's next response.
func (s *raftStorage) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	l := s.log
	if id.Index(lo) < l.first {
		return nil, raft.ErrCompacted
	}
	if id.Index(lo) >= l.tail.first {
		return l.tail.raftEntries(id.Index(lo), id.Index(hi), maxSize), nil
	}
	maxBytes := int(min(maxSize, 1<<30))
	lagging := id.Index(lo) <= s.applied()
	if lagging && s.background {
		return s.catchUp.takeLoaded(lo), nil
	}
	if lagging {
		maxBytes = s.catchUp.allowance(maxBytes)
		if maxBytes == 0 {
			return nil, nil
		}
	}
	read, err := l.disk.Entries(id.Index(lo), min(id.Index(hi), l.tail.first), maxBytes)
	if err != nil {
		l.damage = err
		return nil, raft.ErrCompacted
	}
	entries, size := make([]*pb.Entry, len(read)), 0
	for i, e := range read {
		entries[i] = toRaft(e)
		size += len(e.Payload)
	}
	if lagging {
		s.catchUp.spend(size)
	}
	return entries, nil
}

// Term implements raft.Storage.
func (s *raftStorage) Term(i uint64) (uint64, error) {
	term, err := s.log.term(id.Index(i))
	return uint64(term), err
}

// FirstIndex implements raft.Storage.
func (s *raftStorage) FirstIndex() (uint64, error) { return uint64(s.log.first), nil }

// LastIndex implements raft.Storage.
func (s *raftStorage) LastIndex() (uint64, error) { return uint64(s.log.last), nil }

// Snapshot implements raft.Storage. It returns the base checkpoint, and the recipient then gets all
// later entries. A leader that lacks the base transfers leadership (see stepReconfiguration), or makes a spare one.
func (s *raftStorage) Snapshot() (*pb.Snapshot, error) {
	base := s.base()
	s.log.baseMissing = base == nil
	if base == nil || s.log.damage != nil {
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	return raftSnapshot(base, nil), nil // send fills in the data for each recipient
}

func (l *raftLog) term(i id.Index) (id.Term, error) {
	switch {
	case i > l.last:
		return 0, raft.ErrUnavailable
	case i == l.base.Index:
		return l.base.Term, nil
	case i < l.first:
		return 0, raft.ErrCompacted
	}
	at, exact := slices.BinarySearchFunc(l.terms, i, func(t partitions.TermStart, i id.Index) int {
		return int(int64(t.Index) - int64(i))
	})
	if !exact {
		at--
	}
	if at < 0 {
		return 0, raft.ErrCompacted
	}
	return l.terms[at].Term, nil
}

// append adds the entries that Raft wants stored. If the first index is at or below last, they
// replace the log from there on.
func (l *raftLog) append(entries []*pb.Entry) []partitions.Entry {
	first := id.Index(entries[0].GetIndex())
	if first > l.last+1 {
		panic(&partitions.InvariantError{Invariant: "entries passed to the log must be consecutive", Got: first, Want: l.last + 1})
	}
	if first <= l.last {
		l.cut(first)
	}
	converted := make([]partitions.Entry, len(entries))
	for i, e := range entries {
		converted[i] = fromRaft(e)
		if n := len(l.terms); n == 0 || l.terms[n-1].Term != converted[i].Term {
			l.terms = append(l.terms, partitions.TermStart{Index: converted[i].Index, Term: converted[i].Term})
		}
		if converted[i].Type == partitions.EntryConfiguration {
			l.changed = converted[i].Index
		}
		if converted[i].Type == partitions.EntryQueue {
			l.queued = converted[i].Index
		}
		l.tail.push(converted[i], e)
	}
	l.last = converted[len(converted)-1].Index
	return converted
}

// reset empties the log, which then continues after a snapshot.
func (l *raftLog) reset(c *partitions.Checkpoint) {
	l.base, l.first, l.last, l.terms = partitions.TermStart{Index: c.Index, Term: c.Term}, c.Index+1, c.Index, nil
	l.changed, l.tail = c.Index, newTail(l.first, l.tail.limit)
	l.points.known = nil
}

// rebase drops the entries up to base, which were removed from disk.
func (l *raftLog) rebase(base *partitions.Checkpoint) {
	keep := 0
	for keep+1 < len(l.terms) && l.terms[keep+1].Index <= base.Index+1 {
		keep++
	}
	l.terms = slices.Delete(l.terms, 0, keep)
	l.base, l.first = partitions.TermStart{Index: base.Index, Term: base.Term}, base.Index+1
}

func (l *raftLog) cut(from id.Index) {
	for len(l.terms) > 0 && l.terms[len(l.terms)-1].Index >= from {
		l.terms = l.terms[:len(l.terms)-1]
	}
	l.tail.cut(from)
	l.last = from - 1
	if l.changed >= from {
		l.changed = l.tail.changed() // or earlier
	}
}

// The data of a Raft entry that a replica proposes:
//
//	+---------+----------------------+-----------------+
//	| type u8 | append time i64 (LE) | payload         |
//	+---------+----------------------+-----------------+
const entryHeaderSize = 9

// encodeEntry returns the Raft entry data for a payload. It overwrites and reuses into.
func encodeEntry(into []byte, t partitions.EntryType, at id.Timestamp, payload []byte) []byte {
	var header [entryHeaderSize]byte
	header[0] = byte(t)
	binary.LittleEndian.PutUint64(header[1:], uint64(at))
	if cap(into) < entryHeaderSize+len(payload) {
		return bytes.Join([][]byte{header[:], payload}, nil) // unlike make, it does not zero the memory first
	}
	return append(append(into[:0], header[:]...), payload...)
}

// fromRaft converts a Raft entry. The payload shares its memory.
func fromRaft(e *pb.Entry) partitions.Entry {
	out := partitions.Entry{Index: id.Index(e.GetIndex()), Term: id.Term(e.GetTerm())}
	switch data := e.GetData(); {
	case e.GetType() != pb.EntryNormal:
		out.Type, out.Payload = partitions.EntryConfiguration, data
	case len(data) == 0:
		out.Type = partitions.EntryEmpty
	case len(data) < entryHeaderSize:
		panic(&partitions.InvariantError{Invariant: "an entry must include its header", Got: len(data), Want: entryHeaderSize})
	default:
		out.Type = partitions.EntryType(data[0])
		out.AppendTime = id.Timestamp(binary.LittleEndian.Uint64(data[1:]))
		out.Payload = data[entryHeaderSize:]
	}
	return out
}

// toRaft converts a stored entry to a Raft entry.
func toRaft(e partitions.Entry) *pb.Entry {
	out := &pb.Entry{Index: new(uint64(e.Index)), Term: new(uint64(e.Term)), Type: pb.EntryNormal.Enum()}
	switch e.Type {
	case partitions.EntryEmpty:
	case partitions.EntryConfiguration:
		out.Type, out.Data = pb.EntryConfChangeV2.Enum(), e.Payload
	default:
		out.Data = encodeEntry(nil, e.Type, e.AppendTime, e.Payload)
	}
	return out
}

func confState(c partitions.Configuration) *pb.ConfState {
	ids := func(replicas []id.Replica) []uint64 {
		out := make([]uint64, len(replicas))
		for i, r := range replicas {
			out[i] = uint64(r)
		}
		return out
	}
	return &pb.ConfState{
		Voters: ids(c.Voters), VotersOutgoing: ids(c.Outgoing),
		Learners: ids(c.Learners), LearnersNext: ids(c.LearnersNext), AutoLeave: new(c.AutoLeave),
	}
}

// raftLogger turns Raft's panics and fatal errors into InvariantErrors, and discards other output.
// This package does no I/O, and Raft's default logger exits the process on Fatal.
type raftLogger struct{}

func (raftLogger) Debug(...any)              {}
func (raftLogger) Debugf(string, ...any)     {}
func (raftLogger) Error(...any)              {}
func (raftLogger) Errorf(string, ...any)     {}
func (raftLogger) Info(...any)               {}
func (raftLogger) Infof(string, ...any)      {}
func (raftLogger) Warning(...any)            {}
func (raftLogger) Warningf(string, ...any)   {}
func (raftLogger) Fatal(v ...any)            { raftPanic(fmt.Sprint(v...)) }
func (raftLogger) Fatalf(f string, v ...any) { raftPanic(fmt.Sprintf(f, v...)) }
func (raftLogger) Panic(v ...any)            { raftPanic(fmt.Sprint(v...)) }
func (raftLogger) Panicf(f string, v ...any) { raftPanic(fmt.Sprintf(f, v...)) }

func raftPanic(message string) {
	panic(&partitions.InvariantError{Invariant: "raft: " + message, Got: errors.New("panic"), Want: "none"})
}
