package main

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/gateway/client"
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
func awaitUnready(t *testing.T, m *member, reason string) {
	t.Helper()
	await(t, m.Gateway, "unready because of "+reason, func(*client.Client) (bool, error) {
		status, body := get(t, m.HTTP, "/readyz")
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
		if m.Process = processAt(t, m.directory, "127.0.0.1:0", "--join", members[0].Gossip, "--http", "127.0.0.1:0"); m.Process == nil {
			t.FailNow()
		}
		members = append(members, m)
	}
	return members
}

func TestReadyOnlyWithAllVoters(t *testing.T) {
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
	if third.Process = processAt(t, third.directory, "127.0.0.1:0", "--join", first.Gossip, "--http", "127.0.0.1:0"); third.Process == nil {
		t.FailNow()
	}
	advice := "troupe cluster decommission " + lost + "` if its data is lost"
	awaitUnready(t, third, advice)
	third.Kill()
	if third.again(t, "--join", first.Gossip, "--http", "127.0.0.1:0"); third.Process == nil {
		t.FailNow()
	}
	awaitUnready(t, third, advice)

	must(t, "", "cluster", "decommission", lost, "--wait=false", "--broker", first.Gateway)
	awaitReady(t, third.HTTP)
	assertReplicated(t, third.Gateway, "when the replacement is ready")
}

func TestHealthyOnlyWithAllVoters(t *testing.T) {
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
	if got := troupe(t, "", append(wait, "--timeout", "1200ms")...); got.code != exitUnhealthy {
		t.Errorf("just after a kill: exit %d\n%s", got.code, got.out)
	}
}
