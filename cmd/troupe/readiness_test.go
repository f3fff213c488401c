package main

import (
	"context"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/local"
	"troupe/gateway/client"
	"troupe/simulation/testenv"
)

// assertReplicated fails unless the catalog and the topic pets have three voters in sync right now.
func assertReplicated(t *testing.T, gateway, when string) {
	t.Helper()
	c, err := client.New(client.WithBroker(gateway))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, name := range []string{"__catalog", "pets"} {
		topic, err := c.DescribeTopic(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			if len(p.Members) != 3 || !p.Settled {
				t.Errorf("%s, %s/%d is %+v", when, name, i, *p)
			}
		}
	}
}

// awaitUnready polls /readyz until its reason contains a text, and fails if the broker is ever ready.
func awaitUnready(t *testing.T, address, reason string) {
	t.Helper()
	await(t, address, "unready because of "+reason, func(*client.Client) (bool, error) {
		status, body := get(t, address, "/readyz")
		if status == http.StatusOK {
			t.Fatalf("the broker is ready: %s", body)
		}
		return strings.Contains(body, reason), nil
	})
}

// growToThree starts one broker with a topic, and two more that join it.
func growToThree(t *testing.T) []*member {
	t.Helper()
	members := cluster(t, 1)
	must(t, "", "topic", "create", "pets", "--partitions", "3", "--broker", members[0].Gateway)
	for range 2 {
		m := &member{directory: t.TempDir()}
		m.Process = processAt(t, m.directory, "127.0.0.1:0", "--join", members[0].Gossip, "--http", "127.0.0.1:0")
		if m.Process == nil {
			t.FailNow()
		}
		members = append(members, m)
	}
	return members
}

func TestReadyOnlyWithAllVoters(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := growToThree(t)
	first, third := members[0], members[2]
	awaitReady(t, third.HTTP)
	assertReplicated(t, third.Gateway, "when the third broker is ready")

	// The third broker loses its disk, and returns under a new ID at new addresses.
	lost := third.Node
	third.Kill()
	if err := os.RemoveAll(filepath.Join(third.directory, "data")); err != nil {
		t.Fatal(err)
	}
	must(t, "", "init", filepath.Join(third.directory, "data"))
	third.Process = processAt(t, third.directory, "127.0.0.1:0", "--join", first.Gossip, "--http", "127.0.0.1:0")
	if third.Process == nil {
		t.FailNow()
	}
	advice := "troupe cluster decommission " + lost + "` if its data is lost"
	awaitUnready(t, third.HTTP, advice)
	third.Kill()
	third.restart(t, "--join", first.Gossip, "--http", "127.0.0.1:0")
	if third.Process == nil {
		t.FailNow()
	}
	awaitUnready(t, third.HTTP, advice)

	must(t, "", "cluster", "decommission", lost, "--wait=false", "--broker", first.Gateway)
	awaitReady(t, third.HTTP)
	assertReplicated(t, third.Gateway, "when the replacement is ready")
}

func TestHealthyOnlyWithAllVoters(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := growToThree(t)
	at := members[0].Gateway
	wait := []string{"cluster", "status", "--exit-when-healthy", "--brokers", "3", "--interval", "5ms", "--broker", at}
	must(t, "", wait...)
	assertReplicated(t, at, "when the cluster is healthy")

	// A follower that was killed a moment ago still looks in sync to its leaders.
	members[2].Kill()
	if got := troupe(t, "", append(wait, "--timeout", "1200ms")...); got.code != cli.ExitUnhealthy {
		t.Errorf("just after a kill: exit %d\n%s", got.code, got.out)
	}
}

// A pod that lost its volume has the flags of a founder. It must not be ready as one before it has
// looked for the existing cluster.
func TestFounderIsReadyOnlyAfterLookingForCluster(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	slow, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer slow.Close()
	web, gossip := freeAddress(t), freeAddress(t)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { // it never serves clients, so this returns when ctx ends
		_, _ = local.StartProcess(ctx, t.TempDir(), "127.0.0.1:0", filepath.Join(t.TempDir(), "log"), "--http", web, "--gossip", gossip,
			"--join", strings.Join([]string{gossip, slow.Addr().String(), freeAddress(t)}, ","), "--bootstrap-expect", "3")
	})
	_ = slow.(*net.TCPListener).SetDeadline(time.Now().Add(testTimeout))
	joining, err := slow.Accept()
	if err != nil {
		t.Fatal(err)
	}
	awaitUnready(t, web, "already form a cluster")
	joining.Close()
	slow.Close()
	awaitReady(t, web)
}

// After a restart of all brokers, each waits for a partition that has lost two of its three replicas.
func TestOfflinePartitionDoesNotStopRouting(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := growToThree(t)
	awaitReady(t, members[2].HTTP)
	for _, m := range members {
		m.Kill()
	}
	for i, m := range members {
		files, _ := filepath.Glob(filepath.Join(m.directory, "data", "replicas", "t16-p0-*", "*"))
		for _, name := range files {
			if i > 0 && os.WriteFile(name, []byte("damaged"), 0o600) != nil {
				t.Fatalf("cannot damage %s", name)
			}
		}
	}
	var starting sync.WaitGroup
	for _, m := range members {
		starting.Go(func() { m.restart(t, "--http", "127.0.0.1:0") })
	}
	if starting.Wait(); t.Failed() {
		return
	}
	for _, m := range members {
		await(t, m.HTTP, "ready for routing", func(*client.Client) (bool, error) {
			status, _ := get(t, m.HTTP, "/readyz?for=routing")
			return status == http.StatusOK, nil
		})
		awaitUnready(t, m.HTTP, "including pets/0")
	}
}
