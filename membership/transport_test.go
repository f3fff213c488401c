package membership

import (
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"strconv"
	"testing"
)

// TestCrowd has an outsider open and hold more connections than allowed. Gossip continues, and a
// later broker can join.
func TestCrowd(t *testing.T) {
	keys := [][]byte{newKey()}
	a := open(t, Options{Self: Member{Node: 1, Cluster: ours}, Keys: keys})
	b := open(t, Options{Self: Member{Node: 2, Cluster: ours}, Keys: keys, Seeds: addresses([]*broker{a})})
	a.awaitAlive(1, 2)
	var crowd []net.Conn
	for range 2 * maxHostStreams {
		one, err := net.Dial("tcp", a.Gossip())
		if err != nil {
			t.Fatal(err)
		}
		defer one.Close()
		crowd = append(crowd, one)
	}
	if p := a.awaitProblem(ErrCrowd); p.Stop || p.Member.Gossip != "127.0.0.1" {
		t.Fatalf("it is reported as %+v", p)
	}
	b.SetCatalog(true)
	a.await("b's news", func(v *View) bool { m, _ := v.Member(2); return m.Alive && m.Catalog })
	for _, one := range crowd {
		one.Close()
	}
	open(t, Options{Self: Member{Node: 3, Cluster: ours}, Keys: keys, Seeds: addresses([]*broker{a})})
	a.awaitAlive(1, 2, 3)
}

// TestUntakenTransportEnds closes a transport twice that was never read from, while it receives
// traffic.
func TestUntakenTransportEnds(t *testing.T) {
	m := Options{Self: Member{Node: 1}, Timing: quick}.serfConfig(net.IPv4(127, 0, 0, 1), 0, nil).MemberlistConfig
	m.Logger = log.New(io.Discard, "", 0)
	untaken, err := listen(m, func(string) {})
	if err != nil {
		t.Fatal(err)
	}
	address := net.JoinHostPort("127.0.0.1", strconv.Itoa(m.BindPort))
	for range 3 {
		for _, network := range []string{"tcp", "udp"} {
			one, err := net.Dial(network, address)
			if err != nil {
				t.Fatal(err)
			}
			defer one.Close()
			one.Write([]byte("hello?"))
		}
	}
	if err := errors.Join(untaken.Shutdown(), untaken.Shutdown()); err != nil {
		t.Error(err)
	}
	if again, err := net.Listen("tcp", address); err != nil {
		t.Error(err)
	} else {
		again.Close()
	}
}

// TestInventedStrangers reports packets from too many hosts. The log has one line for each of the
// first, and one for all others.
func TestInventedStrangers(t *testing.T) {
	a := member(t, 1)
	for n := range 10 * maxStrangers {
		a.noteWrongSecret(fmt.Sprintf("10.0.%d.%d:7946", n/256, n%256))
		if n < maxStrangers {
			a.awaitProblem(ErrSecret)
		}
	}
	if p := a.awaitProblem(ErrSecret); p.Member.Gossip != "many other hosts" {
		t.Errorf("of one more is told %+v", p)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.reported) != maxStrangers+1 || len(a.strangers) != maxStrangers {
		t.Errorf("%d lines, %d hosts", len(a.reported), len(a.strangers))
	}
}

// TestCrowdsAreCounted checks the connection limits per host and in total.
func TestCrowdsAreCounted(t *testing.T) {
	c := &transport{hosts: map[string]int{}}
	for n := range maxStreams + maxHostStreams {
		host := string(rune('a' + n/maxHostStreams))
		if full := n >= maxStreams; c.enter(host) == full {
			t.Fatalf("connection %d is let in: %v", n, !full)
		}
		if n == maxHostStreams-1 && c.enter(host) {
			t.Fatal("one host has more than its share")
		}
	}
	c.leave("b")
	if c.enter("a") || !c.enter("b") || c.enter("b") {
		t.Error("room was made for one of b")
	}
	for host, n := range map[string]int{"a": maxHostStreams, "b": maxHostStreams, "c": maxHostStreams, "d": maxHostStreams} {
		for range n {
			c.leave(host)
		}
	}
	if c.count != 0 || len(c.hosts) != 0 {
		t.Errorf("%d connections are left, of %v", c.count, c.hosts)
	}
}

// TestLongStream checks that a connection is read up to the size limit, and no further.
func TestLongStream(t *testing.T) {
	here, there := net.Pipe()
	defer there.Close()
	left := false
	s := &stream{Conn: here, remaining: 10, leave: func() { left = true }}
	go there.Write(make([]byte, 20))
	read, err := io.ReadAll(s)
	if len(read) != 10 || !errors.Is(err, errLongStream) {
		t.Errorf("%d bytes, %v", len(read), err)
	}
	s.Close()
	if !left {
		t.Error("it still counts")
	}
}
