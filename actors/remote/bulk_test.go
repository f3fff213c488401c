package remote

import (
	"net"
	"sync/atomic"
	"testing"
	"time"
)

func (p *pair) sendBulk(t *testing.T, text string) {
	t.Helper()
	if !p.a.SendBulk(2, [][]byte{[]byte(text)}, nil) {
		t.Fatalf("%q was not taken", text)
	}
	if got := p.b.next(t); string(got.frame) != text || got.from != 1 {
		t.Fatalf("got %q from node %v, want %q", got.frame, got.from, text)
	}
}

func (p *pair) breakBulk() { p.a.peers[2].bulk.current().end(errBroken) }

// The clock stands still, so the bulk connection is not opened again.
func TestBulkConnectionLeavesTheMainOneAlone(t *testing.T) {
	still := time.Now()
	p := newPair(t, withSecrets(first), func(o *Options) { o.Now = func() time.Time { return still } })
	p.a.reaches(t, reached{2, true})
	p.b.reaches(t, reached{1, true})
	p.sendBulk(t, "over the bulk connection")
	p.undisturbed(t)
	p.breakBulk()
	p.sendBulk(t, "over the main connection")
	p.undisturbed(t)
	if n := len(p.a.reach) + len(p.b.reach); n > 0 {
		t.Errorf("Reachable was called %d times", n)
	}
}

func TestFullBulkConnectionDelaysNothing(t *testing.T) {
	p := newPair(t)
	mute, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer mute.Close()
	p.move(2, mute.Addr().String()) // only for new connections
	for frame, n := make([]byte, MaxFrame), 0; p.a.SendBulk(2, [][]byte{frame}, nil); n++ {
		if n*MaxFrame > p.a.options.PeerBytes {
			t.Fatal("the queue has no limit")
		}
	}
	if !p.a.Send(2, make([]byte, MaxFrame-1)) || len(p.b.next(t).frame) != MaxFrame-1 {
		t.Error("a frame on the main connection did not arrive first")
	}
}

func TestMainConnectionStandsInWhileDialsHang(t *testing.T) {
	var passed atomic.Int64
	p := newPair(t, func(o *Options) { o.Now = func() time.Time { return time.Now().Add(time.Duration(passed.Load())) } })
	mute, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer mute.Close()
	p.move(2, mute.Addr().String())
	p.a.SendBulk(2, [][]byte{[]byte("lost")}, nil)
	for _, address := range []string{mute.Addr().String(), p.b.Addr()} {
		p.breakBulk()
		p.move(2, address)
		passed.Add(int64(maxBackoff))
		p.sendBulk(t, "during the next attempt")
	}
	p.a.log.says(t, "peer connected", "bulk connection")
	p.sendBulk(t, "over the bulk connection")
}

func TestBulkConnectionOfAnEarlierInstanceEnds(t *testing.T) {
	for _, bulkFirst := range []bool{true, false} {
		aborted := false
		bulk := &inbound{peer: Identity{Node: 1, Incarnation: 1}, bulk: true, abort: func() { aborted = true }}
		main := &inbound{peer: Identity{Node: 1, Incarnation: 2}}
		r := newReceiver(nil)
		if bulkFirst {
			r.arrive(bulk)
			r.arrive(main)
		} else {
			r.arrive(main)
			r.arrive(bulk)
		}
		if !aborted || bulk.current || r.bulk[1] != nil || !main.current {
			t.Errorf("bulk connection %+v, main connection %+v", bulk, main)
		}
	}
}
