package main

import (
	"net/http"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// TestTransfer transfers leadership manually.
func TestTransfer(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 3)
	at := "--broker=" + members[0].Gateway
	must(t, "", "topic", "create", "pets", "--replicas", "3", at)
	first := map[string]id.Node{} // preferred leaders; balancing would undo a transfer to one of them
	for _, topic := range []string{"__catalog", "pets"} {
		awaitTopic(t, members[0].Gateway, topic, "settled", func(p *protocol.DescribedPartition) bool {
			first[topic] = p.Replicas[0]
			return fullyInSync(p)
		})
	}
	for _, m := range members {
		if m.Node != first["__catalog"].String() && m.Node != first["pets"].String() {
			must(t, "", "cluster", "transfer", "pets/0", "--to", m.Node, "--wait", at)
			return
		}
	}
	t.Fatal("there is no third broker")
}

// TestNodeOperations drains a broker, undoes the drain, and decommissions a broker, all under load.
func TestNodeOperations(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 4, "--http", "127.0.0.1:0")
	at := "--broker=" + members[0].Gateway
	must(t, "", "topic", "create", "crash", "--replicas", "3", "--partitions", "3", at)
	w := startWriters(t, members[1].Gateway)
	w.awaitAcknowledged(t, 500)

	last := members[3]
	must(t, "", "cluster", "drain", last.Node, "--wait", at)
	if out := must(t, "", "cluster", "nodes", at); !strings.Contains(out, "draining") {
		t.Error(out)
	}
	w.awaitAcknowledged(t, 500)
	if got := troupe(t, "", "cluster", "drain", members[2].Node, at); got.code != cli.ExitFailed || !strings.Contains(got.problems, "crash") {
		t.Errorf("too few are left: exit %d, %s", got.code, got.problems)
	}
	must(t, "", "cluster", "drain", last.Node, "--undo", at)
	must(t, "", "cluster", "decommission", last.Node, at)
	await(t, last.Gateway, "unready", func(*client.Client) (bool, error) {
		status, body := get(t, last.HTTP, "/readyz")
		return status == http.StatusServiceUnavailable && strings.Contains(body, "decommissioned"), nil
	})
	if err := last.Drain(); err != nil {
		t.Errorf("SIGTERM: %v", err)
	}
	if got := troupe(t, "", "cluster", "decommission", last.Node, at); got.code == cli.ExitOK {
		t.Error("who is gone is let go again")
	}
	last.restart(t)
	last.awaitLog(t, 1, "this broker was decommissioned")
	w.awaitAcknowledged(t, 500)
	w.finish()
	w.verify(t, members[2].Gateway)
}

// TestLostBrokerIsNotMissed decommissions a broker that is permanently lost. Gossip lists it as
// down for a long time, but the metrics must not.
func TestLostBrokerIsNotMissed(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 4, "--http", "127.0.0.1:0")
	at, lost := members[0].Gateway, members[3]
	shows := func(line string) {
		t.Helper()
		await(t, at, line, func(*client.Client) (bool, error) {
			_, body := get(t, members[0].HTTP, "/metrics")
			return strings.Contains(body, "\n"+line+"\n"), nil
		})
	}
	lost.Kill()
	shows(`troupe_membership_members{state="down"} 1`)
	must(t, "", "cluster", "decommission", lost.Node, "--broker", at)
	shows(`troupe_membership_members{state="down"} 0`)
	shows(`troupe_membership_members{state="left"} 1`)
}
