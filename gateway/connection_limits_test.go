package gateway

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/native"
	"troupe/gateway/protocol"
	"troupe/partitions"
)

// viewedBroker reports a given view of its cluster.
type viewedBroker struct {
	*fakeBroker
	view partitions.ClusterView
}

func (b viewedBroker) Cluster() partitions.ClusterView { return b.view }

func TestConnectionLimitIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker(t)
		s, dial := serve(t, b, Limits{Connections: 5})
		expect := func(when string, notices, problems int) {
			t.Helper()
			synctest.Wait()
			view := partitions.ClusterView{Nodes: []partitions.NodeView{{Node: 2, NearLimits: s.LimitUsage()}}}
			got := native.DescribeCluster(viewedBroker{b, view}).Notices
			if len(got) != notices || len(s.Problems()) != problems ||
				notices > 0 && !strings.HasPrefix(got[0], "broker 0000000000000002 has ") {
				t.Errorf("%s: notices %q, problems %q", when, got, s.Problems())
			}
		}
		for range 3 {
			dial().hello()
		}
		expect("60 %", 0, 0)
		dial().hello()
		expect("80 %", 1, 0)
		last := dial().hello()
		expect("full", 1, 1)
		dial().receive()
		last.conn.Close()
		expect("just after a rejection", 1, 1)
		s.rejectedAt = s.rejectedAt.Add(-rejectionMemory - time.Second)
		expect("later", 1, 0)
	})
}

func TestSpareConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for others, want := range map[int]int{0: 3, 3: 2} {
			s, dial := serve(t, newFakeBroker(t), Limits{Connections: 3, ConnectionsPerAddress: 3})
			for range others {
				dial().hello()
			}
			operators := s.portOf(Listener{Language: native.Protocol{}, Spare: 2})
			for i := range want + 1 {
				client, server := net.Pipe()
				t.Cleanup(func() { client.Close() })
				s.take(server, operators)
				if l := (&wireClient{t: t, conn: client}); i < want {
					l.hello()
				} else if _, a := l.receive(); codeOf(a.err) != protocol.CodeThrottled {
					t.Errorf("beside %d others, connection %d got %v", others, i, a.err)
				}
			}
		}
	})
}

func TestServeUntilClosesOnlyItsOwnClients(t *testing.T) {
	s, dial := serve(t, newFakeBroker(t), Limits{})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	served := make(chan error)
	go func() { served <- s.ServeUntil(ctx, s.listen(listener)) }()
	conn, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	own, other := (&wireClient{t: t, conn: conn}).hello(), dial().hello()
	cancel()
	if err := <-served; !errors.Is(err, context.Canceled) {
		t.Errorf("ServeUntil returned %v", err)
	}
	own.ends()
	other.send(&protocol.PingRequest{})
	if _, a := other.receive(); a.err != nil {
		t.Error(a.err)
	}
}
