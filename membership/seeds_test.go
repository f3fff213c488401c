package membership

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"testing"
)

// hosts resolves addresses at once, and the names in a table once responds is closed or if it is nil.
func hosts(table map[string]string, responds <-chan struct{}) lookupFunc {
	return func(ctx context.Context, _, host string) ([]netip.Addr, error) {
		ip, err := netip.ParseAddr(host)
		if err == nil {
			return []netip.Addr{ip}, nil
		}
		if responds != nil {
			select {
			case <-responds:
			case <-ctx.Done():
			}
		}
		if ip, err = netip.ParseAddr(table[host]); err != nil {
			return nil, err
		}
		return []netip.Addr{ip}, nil
	}
}

func TestSilentDNSDelaysOnlyItsSeeds(t *testing.T) {
	t.Parallel()
	saved, named, responds := member(t, 1), member(t, 2), make(chan struct{})
	b := open(t, Options{Self: Member{Node: 3, Incarnation: 2, Cluster: ours},
		Seeds:  []string{strings.Replace(named.Gossip(), "127.0.0.1", "two", 1), saved.Gossip()},
		lookup: hosts(map[string]string{"two": "127.0.0.1"}, responds)})
	b.awaitAlive(1, 3)
	if err := b.AwaitUncontested(t.Context()); err != nil {
		t.Fatal(err)
	}
	close(responds)
	b.awaitAlive(1, 2, 3)
}

func TestSlowDNSDoesNotProveThatABrokerIsAlone(t *testing.T) {
	t.Parallel()
	responds := make(chan struct{})
	b := open(t, Options{Self: Member{Node: 1, Incarnation: 2}, Seeds: []string{"two"}, lookup: hosts(nil, responds)})
	ctx, cancel := context.WithTimeout(t.Context(), quick.Probe)
	defer cancel()
	if b.AwaitUncontested(ctx) == nil {
		t.Error("it may serve before it has tried its seed")
	}
	poll(t, "the reason", func() bool { return strings.Contains(b.Waiting(), "DNS") })
	if b.FoundNoCluster() {
		t.Error("it has found no cluster before it has tried its seed")
	}
	close(responds)
	poll(t, "the end of the search", b.FoundNoCluster)
}

func TestOwnNameOnLoopback(t *testing.T) {
	lookup := hosts(map[string]string{"one": "127.0.1.1", "two": "192.0.2.2"}, nil)
	r := newSeedResolver([]string{"one", "two"}, lookup)
	awaitAll(t.Context(), r.refresh(t.Context()))
	for self, want := range map[string]bool{"192.0.2.1:9644": true, "192.0.2.1:9654": false, "127.0.0.1:9644": false} {
		b := bootstrap{self: 1, seen: []Member{{Node: 1, Gossip: self}, {Node: 2, Gossip: "192.0.2.2:9644"}}}
		b.listed, _ = r.current(self)
		if create, waiting := b.decide(); create != want {
			t.Errorf("at %s, it creates the cluster: %v (%s)", self, create, waiting)
		}
	}
	seeds := []seed{{"one", []string{"127.0.0.1:9644"}}, {"two", nil}}
	for _, advertise := range []string{"", "one"} {
		for n, loopback := range map[int]bool{1: true, 2: false} {
			ip, err := Options{Advertise: advertise, lookup: lookup}.advertised(t.Context(), net.IPv4zero, seeds[:n])
			if err != nil || ip.IsLoopback() != loopback {
				t.Errorf("with --advertise %q and %d seeds: got %v, %v", advertise, n, ip, err)
			}
		}
	}
}
