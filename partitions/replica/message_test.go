package replica

import (
	"bytes"
	"encoding/hex"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
)

// sampleMessages has one message of every kind, and one with each optional field.
func sampleMessages() []Message {
	c := &partitions.Checkpoint{Index: 40, Term: 3, Configuration: partitions.Configuration{Voters: []id.Replica{1, 2, 3}},
		Nodes: []partitions.Placed{{Replica: 1, Node: 11}, {Replica: 2, Node: 12}, {Replica: 3, Node: 13}}, NextOffset: 90, LogStart: 10, Clock: 5}
	data := encodeEntry(nil, partitions.EntryBatch, 77, []byte("a batch"))
	entries := []*pb.Entry{
		{Term: new(uint64(5)), Index: new(uint64(8)), Type: pb.EntryNormal.Enum(), Data: data},
		{Term: new(uint64(6)), Index: new(uint64(9)), Type: pb.EntryNormal.Enum()},
		{Term: new(uint64(6)), Index: new(uint64(10)), Type: pb.EntryConfChangeV2.Enum(), Data: []byte{1, 2}},
	}
	var all []Message
	for k := KindAppend; k < kindAfterLast; k++ {
		r := &pb.Message{Type: kindToRaft[k].Enum(), From: new(uint64(1)), To: new(uint64(2)), Term: new(uint64(6)), LogTerm: new(uint64(5)),
			Index: new(uint64(7)), Commit: new(uint64(6)), RejectHint: new(uint64(4)), Reject: new(k == KindVoteReply)}
		switch k {
		case KindAppend:
			r.Entries = entries
		case KindSnapshot:
			r.Snapshot = raftSnapshot(c, c.AppendTo(nil))
		case KindHeartbeat:
			r.Context = []byte("read index")
		}
		all = append(all, Message{From: 1, To: 2, raft: r})
	}
	hinted := all[KindVote-1]
	hinted.hint = commitHint{index: 3, term: 2}
	probe := all[KindAppend-1]
	probe.point = logPoint{7, 5, 9}
	ahead := all[KindPreVoteReply-1]
	ahead.ahead = 15
	agreement := all[KindHeartbeatReply-1]
	agreement.sleep = sleepMark{1, 2, 3}
	return append(all, hinted, probe, ahead, agreement)
}

func TestMessagesTravelWhole(t *testing.T) {
	for _, m := range sampleMessages() {
		b := m.AppendTo(nil)
		if len(b) != m.Size() {
			t.Errorf("%v: %d bytes, Size says %d", m, len(b), m.Size())
		}
		got, err := ParseMessage(b)
		if err != nil {
			t.Fatalf("%v: %v", m, err)
		}
		if d := cmp.Diff(hex.EncodeToString(b), hex.EncodeToString(got.AppendTo(nil))); d != "" {
			t.Errorf("%v (-sent +sent on):\n%s", m, d)
		}
		if got.String() != m.String() || got.Urgent() != m.Urgent() {
			t.Errorf("sent %v, received %v", m, got)
		}
		for cut := range b {
			if _, err := ParseMessage(b[:cut]); !errors.Is(err, partitions.ErrMalformed) {
				t.Fatalf("%v cut to %d of %d bytes: %v", m, cut, len(b), err)
			}
		}
		b[0]++
		if _, err := ParseMessage(b); !errors.Is(err, partitions.ErrNewer) {
			t.Errorf("another version: %v", err)
		}
	}
}

// TestMessageBytes pins the layout, because two releases may run in one cluster.
func TestMessageBytes(t *testing.T) {
	const want = "010100" + "0100000000000000" + "0200000000000000" + "0600000000000000" + "0500000000000000" + "0700000000000000" +
		"0600000000000000" + "0400000000000000" + "00000000" + "03000000" +
		"0500000000000000" + "00" + "10000000" + "034d00000000000000" + "61206261746368" +
		"0600000000000000" + "00" + "00000000" +
		"0600000000000000" + "01" + "02000000" + "0102" +
		"00000000"
	if got := hex.EncodeToString(sampleMessages()[0].AppendTo(nil)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestCommitHintBytes(t *testing.T) {
	const want = "010702" + "0100000000000000" + "0200000000000000" + "0600000000000000" + "0500000000000000" +
		"0700000000000000" + "0600000000000000" + "0400000000000000" + "00000000" + "00000000" + "00000000" +
		"0300000000000000" + "0200000000000000"
	m := sampleMessages()[KindVote-1]
	m.hint = commitHint{index: 3, term: 2}
	b := m.AppendTo(nil)
	if got := hex.EncodeToString(b); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	b[1] = byte(KindPreVoteReply)
	if _, err := ParseMessage(b); !errors.Is(err, partitions.ErrMalformed) {
		t.Errorf("a hint in a granted pre-vote: %v", err)
	}
}

func TestSegmentsEndBytes(t *testing.T) {
	const want = "010608" + "0100000000000000" + "0200000000000000" + "0600000000000000" + "0500000000000000" +
		"0700000000000000" + "0600000000000000" + "0400000000000000" + "00000000" + "00000000" + "00000000" +
		"0f00000000000000"
	m := sampleMessages()[KindPreVoteReply-1]
	m.ahead = 15
	b := m.AppendTo(nil)
	if got := hex.EncodeToString(b); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	b[1] = byte(KindHeartbeat)
	if _, err := ParseMessage(b); !errors.Is(err, partitions.ErrMalformed) {
		t.Errorf("a segments end in a heartbeat: %v", err)
	}
}

func TestLogStartBytes(t *testing.T) {
	const want = "010110" + "0100000000000000" + "0200000000000000" + "0600000000000000" + "0500000000000000" +
		"0700000000000000" + "0600000000000000" + "0400000000000000" + "00000000" + "00000000" + "00000000" +
		"0f00000000000000"
	m := sampleMessages()[KindAppend-1]
	m.raft.Entries, m.start = nil, 15
	b := m.AppendTo(nil)
	if got := hex.EncodeToString(b); got != want || len(b) != m.Size() {
		t.Errorf("size %d\ngot  %s\nwant %s", m.Size(), got, want)
	}
	b[1] = byte(KindHeartbeat)
	if _, err := ParseMessage(b); !errors.Is(err, partitions.ErrMalformed) {
		t.Errorf("a log start in a heartbeat: %v", err)
	}
}

func TestSleepMarkBytes(t *testing.T) {
	const want = "010420" + "0100000000000000" + "0200000000000000" + "0600000000000000" + "0500000000000000" +
		"0700000000000000" + "0600000000000000" + "0400000000000000" + "00000000" + "00000000" + "00000000" +
		"0d00000000000000" + "0e00000000000000" + "0f00000000000000"
	m := sampleMessages()[KindHeartbeatReply-1]
	m.sleep = sleepMark{incarnation: 13, round: 14, index: 15}
	b := m.AppendTo(nil)
	if got := hex.EncodeToString(b); got != want || len(b) != m.Size() {
		t.Errorf("size %d\ngot  %s\nwant %s", m.Size(), got, want)
	}
	b[1] = byte(KindAppendReply)
	if _, err := ParseMessage(b); !errors.Is(err, partitions.ErrMalformed) {
		t.Errorf("a sleep mark in an append reply: %v", err)
	}
}

func FuzzParseMessage(f *testing.F) {
	for _, m := range sampleMessages() {
		f.Add(m.AppendTo(nil))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := ParseMessage(b)
		if err != nil {
			return
		}
		if again := m.AppendTo(nil); !bytes.Equal(again, b) {
			t.Fatalf("%x parses, and encodes to %x", b, again)
		}
	})
}
