package remote

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/remote"
	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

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

// stranger is a gRPC client that a test drives by hand.
type stranger struct {
	remote.RemotingClient
	conn *grpc.ClientConn
}

func dial(t testing.TB, address string, c credentials.TransportCredentials) *stranger {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(c), grpc.WithNoProxy())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return &stranger{remote.NewRemotingClient(conn), conn}
}

// credentialsOf returns the credentials of a broker with a secret.
func credentialsOf(t testing.TB, i Identity, secret string) credentials.TransportCredentials {
	t.Helper()
	k := &keyring{self: i, now: time.Now}
	if err := k.setSecrets(secrets(secret)); err != nil {
		t.Fatal(err)
	}
	c := k.clientTLS("")
	c.VerifyConnection = nil // strangers talk to anyone
	return credentials.NewTLS(c)
}

// stream opens a stream with a hello.
func (s *stranger) stream(t testing.TB, hello string) remote.Remoting_ReceiveClient {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	t.Cleanup(cancel)
	if hello != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, helloKey, hello)
	}
	r, err := s.Receive(ctx)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// streamError returns the error that ends a stream.
func streamError(s remote.Remoting_ReceiveClient) error {
	for {
		if _, err := s.Recv(); err != nil {
			return err
		}
	}
}

var guest = Identity{Cluster: testCluster, Node: 9, Incarnation: 1, Nonce: 5}

func helloOf(i Identity) string { return string(appendHello(nil, i)) }

func connectRequest() *remote.RemoteMessage {
	return &remote.RemoteMessage{MessageType: &remote.RemoteMessage_ConnectRequest{ConnectRequest: &remote.ConnectRequest{
		ConnectionType: &remote.ConnectRequest_ServerConnection{ServerConnection: &remote.ServerConnection{SystemId: "x", Address: "y"}},
	}}}
}

// frameMessage returns a valid message, for tests to corrupt.
func frameMessage(frame []byte) (*remote.RemoteMessage, *remote.MessageBatch) {
	data, err := proto.Marshal(wrapperspb.Bytes(frame))
	if err != nil {
		panic(err)
	}
	b := &remote.MessageBatch{
		TypeNames: []string{frameType},
		Targets:   []*actor.PID{{Address: "z", Id: receiverName}},
		Envelopes: []*remote.MessageEnvelope{{MessageData: data}},
	}
	return &remote.RemoteMessage{MessageType: &remote.RemoteMessage_MessageBatch{MessageBatch: b}}, b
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
			{"none", "", "no handshake"},
			{"garbage", "hello", "no handshake"},
			{"cut", helloOf(good)[:39], "no handshake"},
			{"longer", helloOf(good) + "x", "no handshake"},
			{"no epoch where one is said", "\xf5TRL\x02" + helloOf(good)[5:] + string(make([]byte, 8)), "no handshake"},
			{"an epoch that is left out", "\xf5TRL\x02" + helloOf(good)[5:], "no handshake"},
			{"newer version", "\xf5TRL\x03" + helloOf(good)[5:], "incompatible version"},
			{"much newer version", "\xf5TRL\x09whatever may come", "incompatible version"},
			{"no node", helloOf(Identity{Cluster: testCluster, Incarnation: 1}), "no handshake"},
			{"another cluster", helloOf(Identity{Cluster: 0xC2, Node: 9, Incarnation: 1}), "another cluster"},
			{"another epoch", helloOf(Identity{Cluster: testCluster, Node: 9, Incarnation: 1, Epoch: 1 << 32}), "another epoch"},
			{"the broker itself", helloOf(Identity{Cluster: testCluster, Node: 1, Incarnation: 9}), "copied directory"},
			{"a copied directory", helloOf(Identity{Cluster: testCluster, Node: 2, Incarnation: 1, Nonce: 99}), "copied directory"},
		} {
			t.Run(mode+"/"+c.name, func(t *testing.T) {
				creds := insecure.NewCredentials()
				if mode == "secret" {
					claimed, err := parseHello([]byte(c.hello))
					if err != nil {
						claimed = guest
					}
					creds = credentialsOf(t, claimed, first)
				}
				err := streamError(dial(t, p.a.Addr(), creds).stream(t, c.hello))
				if code := status.Code(err); code != codes.PermissionDenied && (code != twinCode || c.cause != "copied directory") {
					t.Errorf("it ends with %v", err)
				}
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
	s := dial(t, p.a.Addr(), insecure.NewCredentials()).stream(t, helloOf(instance))
	if err := s.Send(connectRequest()); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Recv(); err != nil {
		t.Fatal(err)
	}
	instance.Incarnation = 2
	if err := streamError(dial(t, p.a.Addr(), insecure.NewCredentials()).stream(t, helloOf(instance))); status.Code(err) != twinCode || !strings.Contains(err.Error(), "incarnation 2, but incarnation 3") {
		t.Errorf("start 2 ends with %v", err)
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
	if diff := cmp.Diff([]Identity{{Cluster: testCluster, Node: 2, Incarnation: 8, Nonce: 14}}, met); diff != "" {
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

// TestPeerThatIsTooOld checks that the peer is rejected with a status that does not make it stop as a copy.
func TestPeerThatIsTooOld(t *testing.T) {
	p := newPair(t, func(o *Options) {
		o.CheckVersion = func(n id.Node) error {
			if n == guest.Node {
				return errors.New("it lacks a level")
			}
			return nil
		}
	})
	if err := streamError(dial(t, p.a.Addr(), insecure.NewCredentials()).stream(t, helloOf(guest))); status.Code(err) != codes.PermissionDenied {
		t.Errorf("the stream ends with %v", err)
	}
	p.a.log.says(t, "incompatible version", "it lacks a level")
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
	if err := streamError(dial(t, p.a.Addr(), insecure.NewCredentials()).stream(t, helloOf(instance))); status.Code(err) != codes.PermissionDenied {
		t.Errorf("the later start ends with %v", err)
	}
	p.a.log.says(t, "not this start", "its earlier start lives")
	s := dial(t, p.a.Addr(), insecure.NewCredentials()).stream(t, helloOf(guest))
	if err := s.Send(connectRequest()); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Recv(); err != nil {
		t.Errorf("the earlier start is refused: %v", err)
	}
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
	err := streamError(dial(t, p.a.Addr(), credentialsOf(t, guest, first)).stream(t, helloOf(claimed)))
	if status.Code(err) != codes.PermissionDenied {
		t.Errorf("it ends with %v", err)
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
	t.Run("no certificate", func(t *testing.T) {
		conn, err := tls.Dial("tcp", p.a.Addr(), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}})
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
			"random":    strings.Repeat("\x00\xff\x17garbage\r\n", 1000),
			"http":      "GET / HTTP/1.1\r\nHost: x\r\n\r\n",
			"tls":       "\x16\x03\x01\x40\x00\x01" + strings.Repeat("\x00", 100),
			"preface":   preface + "\xff\xff\xff\x00\x00\x00\x00\x00\x00",
			"half":      preface[:10],
			"nothing":   "",
			"huge ping": preface + "\x00\x00\x00\x04\x00\x00\x00\x00\x00" + strings.Repeat("\x7f", 1<<16),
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

// TestCallsRefused makes every gRPC call other than a link's stream.
func TestCallsRefused(t *testing.T) {
	p := newPair(t, withSecrets(first))
	s := dial(t, p.a.Addr(), credentialsOf(t, guest, first))
	_, err := s.ListProcesses(t.Context(), &remote.ListProcessesRequest{Pattern: ".*", Type: remote.ListProcessesMatchType_MatchRegex})
	if status.Code(err) != codes.PermissionDenied {
		t.Errorf("ListProcesses: %v", err)
	}
	p.a.log.says(t, "foreign message", "ListProcesses")
	_, err = s.GetProcessDiagnostics(t.Context(), &remote.GetProcessDiagnosticsRequest{Pid: &actor.PID{Id: receiverName}})
	if status.Code(err) != codes.PermissionDenied {
		t.Errorf("GetProcessDiagnostics: %v", err)
	}
	for _, method := range []string{"/remote.Remoting/Unheard", "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", "/grpc.health.v1.Health/Check", "nonsense"} {
		err := s.conn.Invoke(t.Context(), method, &wrapperspb.BytesValue{}, &wrapperspb.BytesValue{})
		if code := status.Code(err); code != codes.Unimplemented && code != codes.Internal {
			t.Errorf("%s: %v", method, err)
		}
	}
	p.undisturbed(t)
}

// TestNewestStreamWins opens two streams for one node. The older one's frames are no longer
// delivered.
func TestNewestStreamWins(t *testing.T) {
	p := newPair(t)
	open := func() remote.Remoting_ReceiveClient {
		s := dial(t, p.a.Addr(), insecure.NewCredentials()).stream(t, helloOf(guest))
		if err := s.Send(connectRequest()); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Recv(); err != nil {
			t.Fatal(err)
		}
		return s
	}
	frame := func(text string) *remote.RemoteMessage {
		m, _ := frameMessage([]byte(text))
		return m
	}
	older := open()
	if err := older.Send(frame("older")); err != nil {
		t.Fatal(err)
	}
	if got := p.a.next(t); string(got.frame) != "older" || got.from != guest.Node {
		t.Fatalf("got %q of node %v", got.frame, got.from)
	}
	newer := open()
	if err := streamError(older); status.Code(err) != codes.Unavailable {
		t.Fatalf("the older stream ends with %v", err)
	}
	if err := newer.Send(frame("newer")); err != nil {
		t.Fatal(err)
	}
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
