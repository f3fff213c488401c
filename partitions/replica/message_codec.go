package replica

import (
	"encoding/binary"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
)

// messageVersion is the only supported version. Any other is ErrNewer.
const messageVersion = 1

// A message between two replicas, little endian, no padding; the transport detects corruption.
//
//	 0         1      2       3
//	+---------+------+-------+------+----+------+----------+-------+--------+-------------+
//	| version | kind | flags | from | to | term | log term | index | commit | reject hint |   u8 × 3, then u64 each
//	+---------+------+-------+------+----+------+----------+-------+--------+-------------+
//	| context: length u32, bytes                                                          |
//	+-------------------------------------------------------------------------------------+
//	| entries: count u32, then count × { term u64, form u8, length u32, bytes }           |
//	+-------------------------------------------------------------------------------------+
//	| checkpoint: length u32, bytes (partitions/checkpoint_codec.go)                                 |
//	+-------------------------------------------------------------------------------------+
//	| with flag 2: committed index u64, its term u64 (commit_hint.go)                     |
//	+-------------------------------------------------------------------------------------+
//	| with flag 4: index u64, term u64, fingerprint u64 (log_check.go)                    |
//	+-------------------------------------------------------------------------------------+
//	| with flag 8: segments end i64 (segments_ahead.go)                                   |
//	+-------------------------------------------------------------------------------------+
//	| with flag 16: the leader's log start i64 (trim_early.go)                            |
//	+-------------------------------------------------------------------------------------+
//	| with flag 32: the sender's incarnation u64, round u64, index u64 (sleep.go)         |
//	+-------------------------------------------------------------------------------------+
//
// Flag 1: rejected. The entries follow index without gaps. Form 0 is proposed data (see raft_storage.go) or empty, and
// form 1 a change of the configuration. Only a snapshot has a checkpoint. Heartbeats and
// their replies may carry a read lease: see read_lease.go.
const (
	messageFixed = 3 + 7*8
	entryFixed   = 8 + 1 + 4
	hintSize     = 8 + 8
	pointSize    = 8 + 8 + 8
	aheadSize    = 8
	startSize    = 8
	sleepSize    = 8 + 8 + 8

	flagRejected = 1
	flagHint     = 2  // feature level 20
	flagPoint    = 4  // feature level 20
	flagAhead    = 8  // feature level 27
	flagStart    = 16 // feature level 27
	flagSleep    = 32 // feature level 28
	knownFlags   = flagRejected | flagHint | flagPoint | flagAhead | flagStart | flagSleep

	formNormal        = 0
	formConfiguration = 1
)

// Size returns how many bytes AppendTo appends.
func (m Message) Size() int {
	n := messageFixed + 4 + len(m.raft.GetContext()) + 4 + 4 + len(m.raft.GetSnapshot().GetData())
	for _, e := range m.raft.GetEntries() {
		n += entryFixed + len(e.GetData())
	}
	if m.hint.index != 0 {
		n += hintSize
	}
	if m.point.index != 0 {
		n += pointSize
	}
	if m.ahead != 0 {
		n += aheadSize
	}
	if m.start != 0 {
		n += startSize
	}
	if m.sleep.round != 0 {
		n += sleepSize
	}
	return n
}

// AppendTo appends the encoded message to dst and returns the result. It copies the entries.
func (m Message) AppendTo(dst []byte) []byte {
	return m.AppendWith(dst, func(dst, data []byte) []byte { return append(dst, data...) })
}

// AppendWith is like AppendTo, but calls appendData to append the data of each entry. The data is
// immutable, so appendData may keep a reference to it instead of copying it.
func (m Message) AppendWith(dst []byte, appendData func(dst, data []byte) []byte) []byte {
	le, r := binary.LittleEndian, m.raft
	flags := byte(0)
	if r.GetReject() {
		flags |= flagRejected
	}
	if m.hint.index != 0 {
		flags |= flagHint
	}
	if m.point.index != 0 {
		flags |= flagPoint
	}
	if m.ahead != 0 {
		flags |= flagAhead
	}
	if m.start != 0 {
		flags |= flagStart
	}
	if m.sleep.round != 0 {
		flags |= flagSleep
	}
	dst = append(dst, messageVersion, byte(m.Kind()), flags)
	for _, v := range [...]uint64{
		uint64(m.From), uint64(m.To), r.GetTerm(), r.GetLogTerm(), r.GetIndex(), r.GetCommit(), r.GetRejectHint(),
	} {
		dst = le.AppendUint64(dst, v)
	}
	dst = appendBytes(dst, r.GetContext())
	dst = le.AppendUint32(dst, uint32(len(r.GetEntries())))
	for _, e := range r.GetEntries() {
		dst = le.AppendUint64(dst, e.GetTerm())
		form := byte(formNormal)
		if e.GetType() != pb.EntryNormal {
			form = formConfiguration
		}
		dst = appendData(le.AppendUint32(append(dst, form), uint32(len(e.GetData()))), e.GetData())
	}
	dst = appendBytes(dst, r.GetSnapshot().GetData())
	if flags&flagHint != 0 {
		dst = le.AppendUint64(le.AppendUint64(dst, uint64(m.hint.index)), uint64(m.hint.term))
	}
	if p := m.point; flags&flagPoint != 0 {
		dst = le.AppendUint64(le.AppendUint64(le.AppendUint64(dst, uint64(p.index)), uint64(p.term)), p.fingerprint)
	}
	if flags&flagAhead != 0 {
		dst = le.AppendUint64(dst, uint64(m.ahead))
	}
	if flags&flagStart != 0 {
		dst = le.AppendUint64(dst, uint64(m.start))
	}
	if s := m.sleep; flags&flagSleep != 0 {
		dst = le.AppendUint64(le.AppendUint64(le.AppendUint64(dst, s.incarnation), s.round), uint64(s.index))
	}
	return dst
}

func appendBytes(dst, b []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(dst, uint32(len(b))), b...)
}

// ParseMessage decodes the output of AppendTo. Entries share memory with b, which must not be
// modified afterwards. It returns ErrMalformed for invalid input, and ErrNewer for an unknown
// version.
func ParseMessage(b []byte) (Message, error) {
	d := fixed.Decoder{Rest: b}
	if v := d.U8(); !d.Short && v != messageVersion {
		return Message{}, fmt.Errorf("unsupported message version %d: this broker supports %d: %w",
			v, messageVersion, partitions.ErrNewer)
	}
	kind, flags := Kind(d.U8()), d.U8()
	m := Message{From: id.Replica(d.U64()), To: id.Replica(d.U64())}
	f := &messageFields{from: uint64(m.From), to: uint64(m.To), term: d.U64(), logTerm: d.U64(), index: d.U64(),
		commit: d.U64(), rejectHint: d.U64(), reject: flags&flagRejected != 0}
	r := f.link()
	m.raft = r
	r.Context = fixed.NilIfEmpty(d.Take(d.Count(1)))
	r.Entries = decodeEntries(&d, r.GetIndex())
	checkpoint := d.Take(d.Count(1))
	if flags&flagHint != 0 {
		m.hint = commitHint{id.Index(d.U64()), id.Term(d.U64())}
	}
	if flags&flagPoint != 0 {
		m.point = logPoint{id.Index(d.U64()), id.Term(d.U64()), d.U64()}
		d.Short = d.Short || m.point.index == 0
	}
	if flags&flagAhead != 0 {
		m.ahead = id.Offset(d.U64())
		d.Short = d.Short || m.ahead <= 0 || kind != KindPreVoteReply && kind != KindVoteReply
	}
	if flags&flagStart != 0 {
		m.start = id.Offset(d.U64())
		d.Short = d.Short || m.start <= 0 || kind != KindAppend
	}
	if flags&flagSleep != 0 {
		m.sleep = sleepMark{d.U64(), d.U64(), id.Index(d.U64())}
		d.Short = d.Short || m.sleep.incarnation == 0 || m.sleep.round == 0 ||
			kind != KindHeartbeat && kind != KindHeartbeatReply
	}
	switch {
	case d.Short || len(d.Rest) > 0 || kind == 0 || kind >= kindAfterLast || flags&^knownFlags != 0:
		return Message{}, fmt.Errorf("cannot decode message of %d bytes: %w", len(b), partitions.ErrMalformed)
	case kind != KindAppend && len(r.Entries) > 0, (kind == KindSnapshot) != (len(checkpoint) > 0), m.From == 0 || m.To == 0:
		return Message{}, fmt.Errorf("invalid %v message with %d entries and a checkpoint of %d bytes: %w",
			kind, len(r.Entries), len(checkpoint), partitions.ErrMalformed)
	}
	f.kind = kindToRaft[kind]
	if _, allowed := m.electionTerm(); flags&flagHint != 0 && (!allowed || m.hint.index == 0) {
		return Message{}, fmt.Errorf("invalid commit hint in a %v message: %w", kind, partitions.ErrMalformed)
	}
	if kind == KindSnapshot {
		c, err := partitions.ParseCheckpoint(checkpoint)
		if err != nil {
			return Message{}, fmt.Errorf("snapshot: %w", err)
		}
		r.Snapshot = raftSnapshot(c, checkpoint)
	}
	return m, nil
}

// messageFields is a raft message together with the values that its fields point to, so that one
// allocation holds them all.
type messageFields struct {
	message                                            pb.Message
	from, to, term, logTerm, index, commit, rejectHint uint64
	kind                                               pb.MessageType
	reject                                             bool
}

// link points the message's fields at their values, and returns the message.
func (f *messageFields) link() *pb.Message {
	m := &f.message
	m.Type, m.From, m.To, m.Term, m.LogTerm = &f.kind, &f.from, &f.to, &f.term, &f.logTerm
	m.Index, m.Commit, m.RejectHint, m.Reject = &f.index, &f.commit, &f.rejectHint, &f.reject
	return m
}

// entryFields is like messageFields for an entry.
type entryFields struct {
	entry       pb.Entry
	term, index uint64
	kind        pb.EntryType
}

// decodeEntries reads the entries that follow index.
func decodeEntries(d *fixed.Decoder, index uint64) []*pb.Entry {
	n := d.Count(entryFixed)
	if n == 0 {
		return nil
	}
	values := make([]entryFields, n)
	out := make([]*pb.Entry, n)
	for i := range values {
		f := &values[i]
		f.term, f.index, f.kind = d.U64(), index+1+uint64(i), pb.EntryNormal
		e := &f.entry
		e.Term, e.Index, e.Type = &f.term, &f.index, &f.kind
		switch form := d.U8(); form {
		case formNormal:
		case formConfiguration:
			f.kind = pb.EntryConfChangeV2
		default:
			d.Short = true
		}
		e.Data = fixed.NilIfEmpty(d.Take(d.Count(1)))
		if e.GetType() == pb.EntryNormal && len(e.Data) > 0 && len(e.Data) < entryHeaderSize {
			d.Short = true
		}
		out[i] = e
	}
	return out
}

// raftSnapshot returns a Raft snapshot for a checkpoint and its encoding.
func raftSnapshot(c *partitions.Checkpoint, encoded []byte) *pb.Snapshot {
	return &pb.Snapshot{Data: encoded, Metadata: &pb.SnapshotMetadata{
		Index: new(uint64(c.Index)), Term: new(uint64(c.Term)), ConfState: confState(c.Configuration),
	}}
}
