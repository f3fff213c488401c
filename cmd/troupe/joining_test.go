package main

import (
	"context"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// TestBootstrapExpect starts brokers that list each other and have no cluster. Exactly one of them
// creates it, and restarting all with the same flags creates no other.
func TestBootstrapExpect(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	var gossip []string
	members := make([]*member, 3)
	for i := range members {
		gossip = append(gossip, freeAddress(t))
		members[i] = &member{directory: t.TempDir()}
	}
	start := func(what string) (cluster id.Cluster) {
		var starting sync.WaitGroup
		for i, m := range members {
			starting.Go(func() {
				m.Process = processAt(t, m.directory, "127.0.0.1:0", "--gossip", gossip[i], "--join", strings.Join(gossip, ","),
					"--bootstrap-expect", "3")
			})
		}
		starting.Wait()
		if t.Failed() {
			t.FailNow()
		}
		for _, m := range members {
			awaitCluster(t, m.Gateway, what, func(c *protocol.DescribeClusterResponse) bool {
				cluster = c.Cluster
				return len(c.Nodes) == 3
			})
		}
		return cluster
	}
	first := start("three brokers")
	// a new cluster supports ACLs immediately
	must(t, "", "acl", "allow", "ann", "read", "topic:pets", "--broker", members[1].Gateway)
	must(t, "", "topic", "create", "pets", "--broker", members[0].Gateway)
	for _, m := range members {
		m.Kill()
	}
	if again := start("three brokers again"); again != first {
		t.Errorf("cluster %v, before %v", again, first)
	}
	must(t, "", "topic", "describe", "pets", "--broker", members[1].Gateway)
}

// TestOneAfterTheOther starts brokers as a StatefulSet does, each when the previous one is ready.
// The first must therefore be ready before there is a cluster. Meanwhile it rejects clients with
// the reason.
func TestOneAfterTheOther(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	var gossip []string
	for range 3 {
		gossip = append(gossip, freeAddress(t))
	}
	var starting sync.WaitGroup
	members := make([]*member, 3)
	for i := range members {
		at, gateway := freeAddress(t), freeAddress(t)
		members[i] = &member{directory: t.TempDir()}
		starting.Go(func() {
			members[i].Process = processAt(t, members[i].directory, gateway, "--http", at, "--gossip", gossip[i], "--join", strings.Join(gossip, ","),
				"--bootstrap-expect", "3")
		})
		if body := awaitReady(t, at); i == 0 {
			if !strings.Contains(body, "for other brokers to bootstrap the cluster and is not serving clients yet: ") {
				t.Errorf("the first says %s", body)
			}
			c, err := client.New(client.WithBroker(gateway), client.WithRequestTimeout(time.Second))
			if err != nil {
				t.Fatal(err)
			}
			if _, err := c.Ping(t.Context()); err == nil || !strings.Contains(err.Error(), "NOT_READY: the broker is waiting for other brokers") {
				t.Errorf("a client of the first: %v", err)
			}
			c.Close()
		}
	}
	starting.Wait()
	if !t.Failed() {
		must(t, "", "cluster", "status", "--exit-when-healthy", "--brokers", "3", "--interval", "50ms", "--broker", members[0].Gateway)
	}
}

// awaitReady polls a broker until it is ready, and returns its last response.
func awaitReady(t *testing.T, address string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for ctx.Err() == nil {
		if resp, err := http.Get("http://" + address + "/healthz"); err != nil {
			continue // it is not listening yet
		} else {
			resp.Body.Close()
		}
		if status, body := get(t, address, "/readyz"); status == http.StatusOK {
			return body
		}
	}
	t.Fatalf("the broker at %s is not ready in time", address)
	return ""
}

// TestForeigners makes a broker of one cluster join another. Neither accepts the other.
func TestForeigners(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	here, there := startBroker(t), &member{directory: t.TempDir()}
	there.Process = processAt(t, there.directory, "127.0.0.1:0")
	there.Kill()
	there.restart(t, "--join", here.Gossip)
	there.awaitLog(t, 1, "different cluster")
	for _, gateway := range []string{here.Gateway, there.Gateway} {
		awaitCluster(t, gateway, "alone", func(c *protocol.DescribeClusterResponse) bool { return len(c.Nodes) == 1 })
	}
}

// TestLonelyBrokerStops starts a broker without --join, so that it forms its own cluster on a
// network, and then lets it meet another cluster with the same secret.
func TestLonelyBrokerStops(t *testing.T) {
	testenv.Long(t)
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(must(t, "", "secret", "new")), 0o600); err != nil {
		t.Fatal(err)
	}
	open := []string{"--peer", ":0", "--gossip", ":0", "--secret-file", secret}
	lonely := processAt(t, t.TempDir(), "127.0.0.1:0", open...)
	if lonely == nil {
		t.FailNow()
	}
	if at, err := netip.ParseAddrPort(lonely.Gossip); err == nil && at.Addr().IsLoopback() {
		testenv.Unsupported(t, "this machine has no other interface than loopback")
	}
	used := &member{directory: t.TempDir()}
	used.Process = processAt(t, used.directory, "127.0.0.1:0", open...)
	must(t, "", "topic", "create", "pets", "--broker", used.Gateway)
	used.Kill()
	used.Process = processAt(t, used.directory, "127.0.0.1:0", append(open, "--join", lonely.Gossip)...)
	if used.Process == nil {
		t.FailNow()
	}
	<-lonely.Exited
	if lonely.Outcome == nil {
		t.Error("it has ended as if all were well")
	}
	must(t, "", "topic", "describe", "pets", "--broker", used.Gateway)
}
