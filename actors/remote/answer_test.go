package remote

import (
	"crypto/tls"
	"errors"
	"strings"
	"testing"

	"troupe/partitions/id"
)

// TestAnswersRefused dials peers that respond with every wrong hello, and with what may not follow it.
func TestAnswersRefused(t *testing.T) {
	p := newPair(t, withoutBackoff())
	good := responseOf(guest)
	for _, c := range []struct{ name, answer, cause string }{
		{"garbage", "hello, world", "no handshake"},
		{"a frame first", framed("frame"), "no handshake"},
		{"a dialer's hello", helloOf(guest), "no handshake"},
		{"newer version", "\xf5TRL\x04" + good[5:], "incompatible version"},
		{"another cluster", responseOf(Identity{Cluster: 0xC2, Node: guest.Node, Incarnation: 1}), "another cluster"},
		{"another epoch", responseOf(Identity{Cluster: testCluster, Node: guest.Node, Incarnation: 1, Epoch: 1 << 32}), "another epoch"},
		{"another node", responseOf(Identity{Cluster: testCluster, Node: 10, Incarnation: 1}), "another broker met"},
		{"the dialer itself", responseOf(Identity{Cluster: testCluster, Node: 1, Incarnation: 9}), "copied directory"},
		{"a rejection", string(hello{kind: helloRejected, reason: "line\nlevel=ERROR"}.encode()), `line\nlevel=ERROR`},
		{"a frame", good + framed("frame"), "foreign message"},
		{"too large a frame", good + "\x7f\x00\x00\x00", "foreign message"},
	} {
		t.Run(c.name, func(t *testing.T) {
			address := listenAs(t, p, func(s stranger) { s.send(c.answer) })
			p.a.fails(t, guest.Node)
			p.a.log.says(t, "cannot connect to peer", c.cause, address)
			p.undisturbed(t)
			if frames := p.a.strays(); len(frames) > 0 {
				t.Errorf("came through: %.100q", frames)
			}
		})
	}
}

// Brokers before protocol version 3 speak HTTP/2. Each direction names the version as the cause.
func TestOlderProtocolIsNamed(t *testing.T) {
	watch := func(t *testing.T, change func(*Options)) (*pair, chan Refusal) {
		refusals := make(chan Refusal, 16)
		return newPair(t, change, func(o *Options) { o.Refused = func(r Refusal) { refusals <- r } }), refusals
	}
	check := func(t *testing.T, p *pair, refusals chan Refusal) {
		p.a.log.says(t, "peer handshake failed", "incompatible version", "UPGRADING.md")
		p.a.fails(t, guest.Node)
		p.a.log.says(t, "cannot connect to peer", "incompatible version", "UPGRADING.md")
		if r := <-refusals; r != (Refusal{Node: guest.Node, Cause: PeerVersion}) {
			t.Errorf("got %+v", r)
		}
		p.undisturbed(t)
	}
	t.Run("secret", func(t *testing.T) {
		p, refusals := watch(t, withSecrets(first))
		client, server := credentialsOf(t, guest, first), keyringOf(t, guest, first).serverTLS()
		client.NextProtos, server.NextProtos = []string{"h2"}, []string{"h2"}
		if _, err := readHello(dial(t, p.a.Addr(), client)); !errors.Is(classifyConnError(err), errVersion) {
			t.Errorf("the dialer got %v", err)
		}
		listenAs(t, p, func(s stranger) { _ = tls.Server(s, server).Handshake() }) // it fails
		check(t, p, refusals)
	})
	t.Run("plain", func(t *testing.T) {
		p, refusals := watch(t, func(o *Options) {
			o.CheckVersion = func(n id.Node) error {
				if n == guest.Node {
					return errors.New("gossip shows an older version")
				}
				return nil
			}
		})
		s := dial(t, p.a.Addr(), nil)
		s.send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
		s.ends(t)
		listenAs(t, p, func(s stranger) { s.Close() })
		check(t, p, refusals)
	})
}

func TestOnlyABrokerIsNamedAnIncompatibleVersion(t *testing.T) {
	for _, c := range []struct {
		offered []string
		cause   string
	}{
		{[]string{"h2", "http/1.1"}, "no handshake"},
		{[]string{"http/1.1"}, "no handshake"},
		{[]string{"h2"}, "incompatible version"},
		{[]string{"troupe/4"}, "incompatible version"},
	} {
		t.Run(strings.Join(c.offered, ","), func(t *testing.T) {
			p := newPair(t, withSecrets(first))
			client := credentialsOf(t, guest, first)
			client.NextProtos = c.offered
			if _, err := readHello(dial(t, p.a.Addr(), client)); err == nil {
				t.Error("the connection was accepted")
			}
			p.a.log.says(t, "peer handshake failed", c.cause)
			p.undisturbed(t)
		})
	}
}

// A later version offers this one too, so that a cluster can roll to it.
func TestNewerPeerFindsTheCommonProtocol(t *testing.T) {
	p := newPair(t, withSecrets(first))
	config := credentialsOf(t, guest, first)
	config.NextProtos = []string{"troupe/4", protocolName}
	s := dial(t, p.a.Addr(), config).join(t, guest)
	if got := s.Conn.(*tls.Conn).ConnectionState().NegotiatedProtocol; got != protocolName {
		t.Errorf("negotiated %q", got)
	}
}
