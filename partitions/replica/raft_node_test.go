package replica

import (
	"errors"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"troupe/partitions"
	"troupe/partitions/id"
)

// leadingNode returns the leader of replicas 1 and 2, with no output pending.
func leadingNode(t *testing.T, maxUncommitted int) *raftNode {
	storage := raft.NewMemoryStorage()
	if err := storage.ApplySnapshot(raftSnapshot((&partitions.Checkpoint{Index: 1, Term: 1, Configuration: partitions.Configuration{Voters: []id.Replica{1, 2}}}), nil)); err != nil {
		t.Fatal(err)
	}
	raw, err := raft.NewRawNode(&raft.Config{
		ID: 1, ElectionTick: 10, HeartbeatTick: 1, Storage: storage, MaxInflightMsgs: 8, AsyncStorageWrites: true, Logger: raftLogger{},
	})
	if err != nil {
		t.Fatal(err)
	}
	n := &raftNode{raw: raw, maxUncommitted: maxUncommitted}
	err = n.Campaign()
	for _, from := range []uint64{1, 2} {
		err = errors.Join(err, n.Step(&pb.Message{Type: pb.MsgVoteResp.Enum(), From: &from, Term: new(uint64(1))}))
	}
	if err != nil {
		t.Fatal(err)
	}
	n.Ready()
	return n
}

func TestProposalIsCopiedOnce(t *testing.T) {
	n, data := leadingNode(t, 100), []byte("data")
	if err := n.Propose(data); err != nil {
		t.Fatal(err)
	}
	if e := n.Ready().Entries; len(e) != 1 || &e[0].Data[0] != &data[0] {
		t.Errorf("Raft has copied the proposal: %v", e)
	}
	if clone := proto.CloneOf(&pb.Entry{Type: pb.EntryNormal.Enum(), Data: data}); &clone.Data[0] == &data[0] {
		t.Error("the clone of an ordinary entry shares its data")
	}
}

func TestQueuedProposalsAreOneStep(t *testing.T) {
	n := leadingNode(t, 100)
	if err := errors.Join(n.Propose([]byte("a")), n.Propose([]byte("b"), []byte("c"))); err != nil {
		t.Fatal(err)
	}
	ready, got := n.Ready(), ""
	for _, e := range ready.Entries {
		got += string(e.Data)
	}
	// One response acknowledges the entries, and one reports them as stored.
	if responses := ready.Messages[len(ready.Messages)-1].Responses; got != "abc" || len(responses) != 2 {
		t.Errorf("entries %q, responses %v", got, responses)
	}
}

func TestProposalIsRejectedBeforeItIsQueued(t *testing.T) {
	for _, c := range []struct {
		name string
		do   func(*raftNode) error
	}{
		{"transfer", func(n *raftNode) error { n.TransferLeader(2); return nil }},
		{"limit", func(n *raftNode) error { return n.Propose(make([]byte, 99)) }},
		{"deposed", func(n *raftNode) error {
			return n.Step(&pb.Message{Type: pb.MsgHeartbeat.Enum(), From: new(uint64(2)), Term: new(uint64(2))})
		}},
	} {
		n := leadingNode(t, 100)
		if err := errors.Join(n.Propose([]byte("a")), c.do(n)); err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		if err := n.Propose([]byte("b")); !errors.Is(err, raft.ErrProposalDropped) {
			t.Errorf("%s: got %v", c.name, err)
		}
		if e := n.Ready().Entries; len(e) == 0 || string(e[0].Data) != "a" {
			t.Errorf("%s: entries %v", c.name, e)
		}
	}
}
