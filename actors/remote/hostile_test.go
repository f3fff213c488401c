package remote

import (
	"cmp"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"troupe/partitions/id"
)

// pair is two well-behaved brokers, which hostile tests try to disturb.
type pair struct {
	*directory
	a, b *broker
	sent uint64
}

func newPair(t testing.TB, change ...func(*Options)) *pair {
	w := newDirectory()
	p := &pair{directory: w, a: w.open(t, 1, change...), b: w.open(t, 2, change...)}
	p.undisturbed(t)
	return p
}

// undisturbed sends a frame there and back.
func (p *pair) undisturbed(t testing.TB) {
	t.Helper()
	p.sent++
	p.passes(t, p.a, p.b, numbered(p.sent, 64))
	p.passes(t, p.b, p.a, numbered(p.sent, 64))
}

// passes resends a frame until it arrives, because a link may lose it.
func (p *pair) passes(t testing.TB, from, to *broker, frame []byte) {
	t.Helper()
	deadline := time.After(30 * time.Second)
	again := time.NewTicker(20 * time.Millisecond)
	defer again.Stop()
	for ; ; to.repeated[string(frame)] = true {
		from.Send(to.node, frame)
		for waiting := true; waiting; {
			select {
			case r := <-to.frames:
				if r.from == from.node && string(r.frame) == string(frame) {
					return
				}
			case <-again.C:
				waiting = false
			case <-deadline:
				t.Fatalf("node %v and node %v lost each other", from.node, to.node)
			}
		}
	}
}

// TestHellosRefused sends every kind of invalid hello, with and without TLS.
func TestHellosRefused(t *testing.T) {
	for _, mode := range []string{"plain", "secret"} {
		var change []func(*Options)
		if mode == "secret" {
			change = append(change, withSecrets(first))
		}
		p := newPair(t, change...)
		good := guest
		for _, c := range []struct {
			name  string
			hello string
			cause string
		}{
			{"garbage", "hello, world", "no handshake"},
			{"a frame", framed("frame"), "no handshake"},
			{"a response", responseOf(good), "no handshake"},
			{"a rejection", string(hello{kind: helloDisowned}.encode()), "no handshake"},
			{"no kind", "\xf5TRL\x03\x00" + helloOf(good)[6:], "no handshake"},
			{"unknown kind", "\xf5TRL\x03\x06" + helloOf(good)[6:], "no handshake"},
			{"shorter", "\xf5TRL\x03\x01\x00\x2f" + helloOf(good)[8:55], "no handshake"},
			{"longer", "\xf5TRL\x03\x01\x00\x31" + helloOf(good)[8:] + "x", "no handshake"},
			{"much longer", "\xf5TRL\x03\x04\xff\xff", "no handshake"},
			{"older version", "\xf5TRL\x02" + helloOf(good)[5:], "incompatible version"},
			{"newer version", "\xf5TRL\x04" + helloOf(good)[5:], "incompatible version"},
			{"much newer version", "\xf5TRL\x09whatever may come", "incompatible version"},
			{"no node", helloOf(Identity{Cluster: testCluster, Incarnation: 1}), "no handshake"},
			{"another cluster", helloOf(Identity{Cluster: 0xC2, Node: 9, Incarnation: 1}), "another cluster"},
			{"another epoch", helloOf(Identity{Cluster: testCluster, Node: 9, Incarnation: 1, Epoch: 1 << 32}), "another epoch"},
			{"the broker itself", helloOf(Identity{Cluster: testCluster, Node: 1, Incarnation: 9}), "copied directory"},
			{"a copied directory", helloOf(Identity{Cluster: testCluster, Node: 2, Incarnation: 1, Nonce: 99}), "copied directory"},
		} {
			t.Run(mode+"/"+c.name, func(t *testing.T) {
				var config *tls.Config
				if mode == "secret" {
					claimed, _ := readHello(strings.NewReader(c.hello))
					config = credentialsOf(t, cmp.Or(claimed.from, guest), first)
				}
				s, want := dial(t, p.a.Addr(), config), helloRejected
				if c.cause == "copied directory" {
					want = helloDisowned
				}
				if h := s.greet(t, c.hello); h.kind != want {
					t.Errorf("the response is %+v", h)
				}
				s.ends(t)
				p.a.log.says(t, "level=WARN", c.cause, "next=")
				p.undisturbed(t)
			})
		}
	}
}

// TestOlderLifeRefused connects to a node, and then to older starts of it, on both sides of a link.
func TestOlderLifeRefused(t *testing.T) {
	p := newPair(t)
	instance := guest
	instance.Incarnation = 3
	dial(t, p.a.Addr(), nil).join(t, instance)
	instance.Incarnation = 2
	if h := dial(t, p.a.Addr(), nil).greet(t, helloOf(instance)); h.kind != helloDisowned || !strings.Contains(h.reason, "incarnation 2, but incarnation 3") {
		t.Errorf("start 2 gets %+v", h)
	}
	p.open(t, guest.Node, func(o *Options) { o.Identity = instance }) // now the broker dials it
	p.a.Send(guest.Node, []byte("hello?"))
	p.a.log.says(t, "cannot connect to peer", "copied directory", "incarnation 2, but incarnation 3")
	p.undisturbed(t)
}

// TestLivesBeforeTheStart checks that a peer older than one seen before a restart is rejected and
// notified, and that each new instance is remembered once.
func TestLivesBeforeTheStart(t *testing.T) {
	var met []Identity
	w := newDirectory()
	a := w.open(t, 1, func(o *Options) {
		o.Met = []Identity{{Node: 2, Incarnation: 7, Nonce: 14}}
		o.Remember = func(i Identity) { met = append(met, i) }
	})
	disowned := make(chan error, 100)
	instance := func(incarnation uint64) func(*Options) {
		return func(o *Options) {
			o.Identity.Incarnation = incarnation
			o.Disowned = func(err error) { disowned <- err }
		}
	}
	backup := w.open(t, 2, instance(6))
	backup.fails(t, 1)
	if err := <-disowned; !strings.Contains(err.Error(), "incarnation 6, but incarnation 7") {
		t.Error(err)
	}
	backup.Close()
	p := &pair{directory: w, a: a, b: w.open(t, 2, instance(8))}
	p.undisturbed(t)
	a.known.mu.Lock()
	defer a.known.mu.Unlock()
	if diff := gocmp.Diff([]Identity{{Cluster: testCluster, Node: 2, Incarnation: 8, Nonce: 14}}, met); diff != "" {
		t.Error(diff)
	}
}

// TestCopiedDirectory starts a broker on a copy of another's data directory. It is rejected and
// notified.
func TestCopiedDirectory(t *testing.T) {
	p := newPair(t, withSecrets(first))
	original := p.b.Addr()
	twin := p.open(t, 2, withSecrets(first), func(o *Options) { o.Identity.Nonce = 99 })
	p.move(2, original)
	twin.fails(t, 1)
	twin.log.says(t, "cause=\"copied directory\"", "two brokers have the id 0000000000000002")
	p.a.log.says(t, "copied directory", "most up-to-date copy", "do not delete")
	p.undisturbed(t)
}

// TestNotTheStartThatGossipShows checks that a later start of a node is rejected, and not
// remembered, while the earlier one is alive elsewhere.
func TestNotTheStartThatGossipShows(t *testing.T) {
	p := newPair(t, func(o *Options) {
		o.Admit = func(i Identity) error {
			if i.Node == guest.Node && i.Incarnation != guest.Incarnation {
				return errors.New("its earlier start lives")
			}
			return nil
		}
	})
	instance := guest
	instance.Incarnation++
	if h := dial(t, p.a.Addr(), nil).greet(t, helloOf(instance)); h.kind != helloRejected {
		t.Errorf("the later start gets %+v", h)
	}
	p.a.log.says(t, "not this start", "its earlier start lives")
	dial(t, p.a.Addr(), nil).join(t, guest)
	p.undisturbed(t)
}

// TestMeantAnother finds another node at the intended node's address, such as the successor of a
// wiped broker. Their links must not suffer, because the mistake repeats for as long as the dead
// node is dialed.
func TestMeantAnother(t *testing.T) {
	p := newPair(t, withSecrets(first))
	p.move(7, p.b.Addr())
	p.a.Send(7, []byte("for 7 only"))
	p.a.log.says(t, "another broker met", "0000000000000007")
	p.a.reaches(t, reached{7, false})
	p.b.log.says(t, "another broker met", "0000000000000007")
	p.undisturbed(t)
	for len(p.a.reach) > 0 {
		if r := <-p.a.reach; r == (reached{2, false}) {
			t.Error("the link to the node that is there has ended")
		}
	}
	for len(p.b.reach) > 0 {
		if r := <-p.b.reach; r == (reached{1, false}) {
			t.Error("the link from the one that errs was replaced")
		}
	}
	if frames := p.b.strays(); len(frames) > 0 {
		t.Errorf("reached another node than the one they were meant for: %q", frames)
	}
}

// TestImpostor presents one broker's certificate with another broker's id.
func TestImpostor(t *testing.T) {
	p := newPair(t, withSecrets(first))
	claimed := Identity{Cluster: testCluster, Node: 2, Incarnation: 5}
	if h := dial(t, p.a.Addr(), credentialsOf(t, guest, first)).greet(t, helloOf(claimed)); h.kind != helloRejected {
		t.Errorf("the response is %+v", h)
	}
	p.a.log.says(t, "false name", "claims to be broker 0000000000000002")
	p.undisturbed(t)
}

// TestWithoutTheSecret connects brokers and outsiders with a wrong secret, no secret, and no
// certificate.
func TestWithoutTheSecret(t *testing.T) {
	p := newPair(t, withSecrets(first))
	for _, c := range []struct {
		name   string
		change []func(*Options)
		theirs string // cause in its own log
		ours   string
	}{
		{"wrong secret", []func(*Options){withSecrets(second)}, "wrong secret", "certificate rejected"},
		{"no secret", nil, "not reached", "no encryption"},
	} {
		t.Run(c.name, func(t *testing.T) {
			wrong := p.open(t, 3, c.change...)
			wrong.fails(t, 1)
			wrong.log.says(t, "cannot connect to peer", c.theirs)
			p.a.log.says(t, "peer handshake failed", c.ours)
			p.a.fails(t, 3)
			p.undisturbed(t)
			if frames := append(p.a.strays(), wrong.strays()...); len(frames) > 0 {
				t.Errorf("crossed: %q", frames)
			}
		})
	}
	t.Run("no protocol", func(t *testing.T) {
		config := credentialsOf(t, guest, first)
		config.NextProtos = nil
		s := dial(t, p.a.Addr(), config)
		s.send(helloOf(guest))
		if h, err := readHello(s); err == nil {
			t.Errorf("the response is %+v", h)
		}
	})
	t.Run("no certificate", func(t *testing.T) {
		conn, err := tls.Dial("tcp", p.a.Addr(), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{protocolName}})
		if err == nil {
			_, err = conn.Read(make([]byte, 1)) // TLS 1.3 tells a client only now
			conn.Close()
		}
		if err == nil {
			t.Error("a client without a certificate was let in")
		}
		p.undisturbed(t)
	})
}

// TestGarbageOnThePort sends what no broker would: plain text, truncated handshakes, HTTP, silence.
func TestGarbageOnThePort(t *testing.T) {
	for _, mode := range []string{"plain", "secret"} {
		var change []func(*Options)
		if mode == "secret" {
			change = append(change, withSecrets(first))
		}
		p := newPair(t, change...)
		for name, text := range map[string]string{
			"random":  strings.Repeat("\x00\xff\x17garbage\r\n", 1000),
			"http":    "GET / HTTP/1.1\r\nHost: x\r\n\r\n",
			"http/2":  "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\xff\xff\xff\x00\x00\x00\x00\x00\x00",
			"tls":     "\x16\x03\x01\x40\x00\x01" + strings.Repeat("\x00", 100),
			"header":  helloOf(guest)[:5],
			"half":    helloOf(guest)[:30],
			"nothing": "",
		} {
			t.Run(mode+"/"+name, func(t *testing.T) {
				conn, err := net.Dial("tcp", p.a.Addr())
				if err != nil {
					t.Fatal(err)
				}
				defer conn.Close()
				_, _ = conn.Write([]byte(text)) // it may be cut at any byte
				_ = conn.(*net.TCPConn).CloseWrite()
				for b := make([]byte, 4096); err == nil; {
					_, err = conn.Read(b)
				}
				p.undisturbed(t)
			})
		}
	}
}

// TestNewestConnectionWins opens two connections for one node. The older one's frames are no longer
// delivered.
func TestNewestConnectionWins(t *testing.T) {
	p := newPair(t)
	older := dial(t, p.a.Addr(), nil).join(t, guest)
	older.send(framed("older"))
	if got := p.a.next(t); string(got.frame) != "older" || got.from != guest.Node {
		t.Fatalf("got %q of node %v", got.frame, got.from)
	}
	newer := dial(t, p.a.Addr(), nil).join(t, guest)
	older.ends(t)
	newer.send(framed("newer"))
	if got := p.a.next(t); string(got.frame) != "newer" {
		t.Fatalf("got %q", got.frame)
	}
	p.undisturbed(t)
}

// TestUnsecuredOffLoopback checks that a link without a secret does not listen on a non-loopback
// address.
func TestUnsecuredOffLoopback(t *testing.T) {
	for _, listen := range []string{":0", "0.0.0.0:0", "[::]:0", "192.0.2.1:0", "broker.invalid:0"} {
		_, err := Open(Options{Listen: listen, Identity: guest, Address: newDirectory().address, Receive: func(id.Node, []byte) {}})
		if !errors.Is(err, ErrUnsecured) || !strings.Contains(err.Error(), "--secret-file") {
			t.Errorf("%s: %v", listen, err)
		}
	}
}

// TestPlainStaysHere checks that a link without a secret dials only loopback addresses.
func TestPlainStaysHere(t *testing.T) {
	p := newPair(t)
	// 0.0.0.0 is not a loopback address, but without the check it would reach only this listener.
	address := strings.Replace(p.b.Addr(), "127.0.0.1", "0.0.0.0", 1)
	p.move(8, address)
	p.a.fails(t, 8)
	p.a.log.says(t, "no encryption", address, "--secret-file")
	p.undisturbed(t)
}

// TestCrowd opens more silent connections than allowed, and then closes them.
func TestCrowd(t *testing.T) {
	p := newPair(t, withSecrets(first))
	var crowd []net.Conn
	for range maxHandshakes + 20 {
		conn, err := net.Dial("tcp", p.a.Addr())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		crowd = append(crowd, conn)
	}
	p.a.log.says(t, "peer connection limit reached", "too many")
	p.undisturbed(t)
	for _, conn := range crowd {
		conn.Close()
	}
	p.passes(t, p.open(t, 3, withSecrets(first)), p.a, []byte("room again"))
}
