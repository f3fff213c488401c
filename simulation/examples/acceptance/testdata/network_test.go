package mistakes

import (
	"context"
	"fmt"
	"net"
	"os"
	"testing"
	"time"

	"troupe/simulation/simtest"
)

// servers opens the only targets of these tests, on loopback. The resolver asks no other server.
func servers(t *testing.T) (tcp net.Listener, udp net.PacketConn, r *net.Resolver) {
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err == nil {
		udp, err = net.ListenPacket("udp", "127.0.0.1:0")
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tcp.Close(); udp.Close() })
	return tcp, udp, &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("udp", udp.LocalAddr().String())
	}}
}

func TestNetwork(t *testing.T) {
	const name = "kafka.test."
	tcp, udp, r := servers(t)
	port, dialer := fmt.Sprint(":", tcp.Addr().(*net.TCPAddr).Port), net.Dialer{Resolver: r}
	dial := func(host string) error { _, err := dialer.Dial("tcp4", host+port); return err }
	for test, use := range map[string]func(context.Context){
		"dial":      func(context.Context) { dial("127.0.0.1") },
		"localhost": func(context.Context) { dial("localhost") },
		"name":      func(context.Context) { dial(name) },
		"retry": func(ctx context.Context) {
			for dial("127.0.0.1") != nil && ctx.Err() == nil {
			}
		},
		"fatal":    func(context.Context) { go func() { dial("127.0.0.1"); os.Exit(1) }() },
		"shutdown": func(ctx context.Context) { <-ctx.Done(); dial("127.0.0.1") },
		"udp":      func(context.Context) { net.Dial("udp", udp.LocalAddr().String()) },
		"listen":   func(context.Context) { net.Listen("tcp", "127.0.0.1:0") },
		"packets":  func(context.Context) { net.ListenPacket("udp", "127.0.0.1:0") },
		"host":     func(ctx context.Context) { r.LookupHost(ctx, name) },
		"cname":    func(ctx context.Context) { r.LookupCNAME(ctx, name) },
		"srv":      func(ctx context.Context) { r.LookupSRV(ctx, "", "", name) },
		"mx":       func(ctx context.Context) { r.LookupMX(ctx, name) },
		"ns":       func(ctx context.Context) { r.LookupNS(ctx, name) },
		"txt":      func(ctx context.Context) { r.LookupTXT(ctx, name) },
		"address":  func(ctx context.Context) { r.LookupAddr(ctx, "127.0.0.1") },
	} {
		t.Run(test, func(t *testing.T) {
			simtest.Run(t, "brokers 1", func(s *simtest.Sim) error {
				s.Go("app", func(p *simtest.Process) { use(p.Context()) })
				s.Sleep(time.Second)
				return nil
			})
		})
	}
}

// TestNetworkOptOut dials without the opt-out and then with it. Only the second dial may arrive.
func TestNetworkOptOut(t *testing.T) {
	tcp, _, _ := servers(t)
	simtest.Once(t, simtest.Config{}, func(*simtest.Sim) error {
		_, err := net.Dial("tcp", tcp.Addr().String())
		return err
	})
	simtest.Run(t, "brokers 1", func(s *simtest.Sim) error {
		s.Allow("real-network")
		near, err := net.Dial("tcp", tcp.Addr().String())
		if err != nil {
			return err
		}
		far, err := tcp.Accept()
		if err == nil && far.RemoteAddr().String() != near.LocalAddr().String() {
			return fmt.Errorf("the refused dial arrived, from %v", far.RemoteAddr())
		}
		return err
	})
}
