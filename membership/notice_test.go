package membership

import (
	"context"
	hexadecimal "encoding/hex"
	"errors"
	"testing"

	"troupe/partitions/id"
)

func TestNoticeBytes(t *testing.T) {
	for want, notice := range map[string]interface{ encode() []byte }{
		"80" + "00000000000000c1" + "0000000000000002" + "00000000000003e9" + "0000000000000032": Reservation{
			Cluster: ours, Node: 2, Reserved: 1001, Nonce: 50,
		},
		"81" + "00000000000000c1" + "0000000000000002" + "3132372e302e302e313a39": MissingBroker{
			Cluster: ours, Node: 2, From: "127.0.0.1:9",
		},
		"82" + "00000000000000c1" + "0000000000000002": outdatedStart{ours, 2},
	} {
		b := notice.encode()
		if got := hexadecimal.EncodeToString(b); got != want || decodeNotice(b) != any(notice) {
			t.Errorf("%+v encodes as %s and decodes as %+v, want %s", notice, got, decodeNotice(b), want)
		}
		if got := decodeNotice(b[:len(b)-1]); got != nil {
			t.Errorf("a truncated %T decodes as %+v", notice, got)
		}
	}
}

func FuzzNotice(f *testing.F) {
	f.Add(Reservation{Cluster: ours, Node: 2, Reserved: 1001, Nonce: 50}.encode())
	f.Add(MissingBroker{Cluster: ours, From: "[::1]:9644"}.encode())
	f.Add(outdatedStart{ours, 2}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if n, ok := decodeNotice(b).(interface{ encode() []byte }); ok && string(n.encode()) != string(b) {
			t.Errorf("%x decodes as %+v, which encodes differently", b, n)
		}
	})
}

// TestNoticesAreFiltered checks that only the admitted start of a member can reserve incarnations, and
// that a cluster ignores its own MissingBroker notices.
func TestNoticesAreFiltered(t *testing.T) {
	var got []any
	c := &Cluster{self: Member{Node: 1, Cluster: ours}, options: Options{
		Reservation:   func(r Reservation) { got = append(got, r) },
		MissingBroker: func(m MissingBroker) { got = append(got, m) },
		Outdated:      func(n id.Node) { got = append(got, n) },
	}}
	c.known.Store(NewView(1, []Member{{Node: 2, Incarnation: 5, Nonce: 50}}))
	for notice, want := range map[interface{ encode() []byte }]int{
		Reservation{Cluster: ours, Node: 2, Reserved: 1005, Nonce: 50}:     1,
		Reservation{Cluster: ours, Node: 2, Reserved: 1005, Nonce: 51}:     0,
		Reservation{Cluster: ours, Node: 3, Reserved: 1005, Nonce: 50}:     0,
		Reservation{Cluster: ours + 1, Node: 2, Reserved: 1005, Nonce: 50}: 0,
		MissingBroker{Cluster: ours + 1, Node: 2, From: "127.0.0.1:9"}:     1,
		MissingBroker{Cluster: ours, Node: 2, From: "127.0.0.1:9"}:         0,
		outdatedStart{ours, 2}:     1,
		outdatedStart{ours + 1, 2}: 0,
	} {
		got = nil
		c.receiveNotice(notice.encode())
		if len(got) != want {
			t.Errorf("%+v was delivered %d times, want %d", notice, len(got), want)
		}
	}
}

// TestRejectedStartIsNoMember checks that a stale copy does not displace a stopped original in gossip.
func TestRejectedStartIsNoMember(t *testing.T) {
	t.Parallel()
	a := open(t, Options{Self: Member{Node: 1, Cluster: ours}, CheckStart: func(_ id.Node, _, nonce uint64) error {
		if nonce == 60 {
			return errors.New("outdated")
		}
		return nil
	}})
	seeds := []string{a.Gossip()}
	original := open(t, Options{Self: Member{Node: 2, Incarnation: 5, Nonce: 50, Cluster: ours}, Seeds: seeds})
	a.awaitAlive(1, 2)
	original.Close()
	open(t, Options{Self: Member{Node: 2, Incarnation: 6, Nonce: 60, Cluster: ours}, Seeds: seeds})
	a.awaitProblem(ErrTwin)
	if m, _ := a.View().Member(2); m.Incarnation != 5 {
		t.Errorf("the member is %+v, want incarnation 5", m)
	}
}

// TestOnlyTheOriginalEndsACopy checks that a start gives way to its running original, but not to
// another broker, or to itself, at the original's address.
func TestOnlyTheOriginalEndsACopy(t *testing.T) {
	t.Parallel()
	a := member(t, 1)
	self := Member{Node: 2, Incarnation: 5, Nonce: 50, Cluster: ours, Peer: "127.0.0.1:1"}
	original := open(t, Options{Self: self, Seeds: []string{a.Gossip()}})
	a.awaitAlive(1, 2)

	moved := open(t, Options{Self: Member{Node: 3, Incarnation: 2, Cluster: ours}})
	moved.yieldToOriginal(Member{Node: 3, Incarnation: 1, Gossip: original.Gossip(), Peer: self.Peer})
	moved.yieldToOriginal(Member{Node: 3, Incarnation: 1, Gossip: moved.Gossip(), Peer: self.Peer})
	if goesOn, err := moved.tryServe(); !goesOn || err != nil {
		t.Errorf("a moved broker gave way to another broker, or to itself, at its old address: %v", err)
	}

	twin := open(t, Options{Self: Member{Node: 2, Incarnation: 6, Nonce: 60, Cluster: ours}, Seeds: []string{a.Gossip()}})
	ctx, cancel := context.WithCancel(t.Context())
	outcome := make(chan error, 1)
	go func() { outcome <- twin.AwaitUncontested(ctx) }()
	if p := twin.awaitStop(ErrTwin); !p.Copy {
		t.Errorf("Copy is not set in %v", p)
	}
	cancel()
	if err := <-outcome; err == nil {
		t.Error("the copy may serve")
	}
	original.unharmed(func(Member) bool { return false })
}
