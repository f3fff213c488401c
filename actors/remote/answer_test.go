package remote

import (
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// fakePeer is a dialed peer that responds as a test says.
type fakePeer struct {
	remote.UnimplementedRemotingServer
	hello   string // "": none
	answers []*remote.RemoteMessage
}

// Receive implements remote.RemotingServer.
func (a *fakePeer) Receive(s remote.Remoting_ReceiveServer) error {
	if a.hello != "" {
		if err := s.SendHeader(metadata.Pairs(helloKey, a.hello)); err != nil {
			return err
		}
	}
	for _, m := range a.answers {
		if err := s.Send(m); err != nil {
			return err
		}
	}
	<-s.Context().Done()
	return nil
}

// TestAnswersRefused dials peers that respond with every wrong hello, and with extra or wrong
// messages.
func TestAnswersRefused(t *testing.T) {
	var minutes atomic.Int64 // no pause between attempts
	p := newPair(t, func(o *Options) {
		o.Now = func() time.Time { return time.Now().Add(time.Duration(minutes.Add(1)) * time.Minute) }
	})
	response := &remote.RemoteMessage{MessageType: &remote.RemoteMessage_ConnectResponse{ConnectResponse: &remote.ConnectResponse{}}}
	disconnect := &remote.RemoteMessage{MessageType: &remote.RemoteMessage_DisconnectRequest{DisconnectRequest: &remote.DisconnectRequest{}}}
	batch, _ := frameMessage([]byte("frame"))
	good := helloOf(guest)
	for _, c := range []struct {
		name, hello string
		answers     []*remote.RemoteMessage
		cause       string
	}{
		{"garbage", "hello", nil, "no handshake"},
		{"no hello", "", []*remote.RemoteMessage{response}, "no handshake"},
		{"newer version", "\xf5TRL\x03" + good[5:], nil, "incompatible version"},
		{"another cluster", helloOf(Identity{Cluster: 0xC2, Node: guest.Node, Incarnation: 1}), nil, "another cluster"},
		{"another epoch", helloOf(Identity{Cluster: testCluster, Node: guest.Node, Incarnation: 1, Epoch: 1 << 32}), nil, "another epoch"},
		{"another node", helloOf(Identity{Cluster: testCluster, Node: 10, Incarnation: 1}), nil, "another broker met"},
		{"the dialer itself", helloOf(Identity{Cluster: testCluster, Node: 1, Incarnation: 9}), nil, "copied directory"},
		{"a farewell first", good, []*remote.RemoteMessage{disconnect}, "foreign message"},
		{"a frame first", good, []*remote.RemoteMessage{batch}, "foreign message"},
		{"nothing first", good, []*remote.RemoteMessage{{}}, "foreign message"},
		{"a frame", good, []*remote.RemoteMessage{response, batch}, "foreign message"},
	} {
		t.Run(c.name, func(t *testing.T) {
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			server := grpc.NewServer()
			defer server.Stop()
			remote.RegisterRemotingServer(server, &fakePeer{hello: c.hello, answers: c.answers})
			go server.Serve(listener)
			p.move(guest.Node, listener.Addr().String())
			p.a.fails(t, guest.Node)
			p.a.log.says(t, "cannot connect to peer", c.cause, listener.Addr().String())
			p.undisturbed(t)
			if frames := p.a.strays(); len(frames) > 0 {
				t.Errorf("came through: %.100q", frames)
			}
		})
	}
}
