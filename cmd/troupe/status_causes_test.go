package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/health"
	"troupe/simulation/testenv"
)

// awaitCause waits until a broker's status gives a cause for another's absence, and does not advise
// decommissioning it.
func awaitCause(t *testing.T, queried, missing *member, cause string) {
	t.Helper()
	awaitCluster(t, queried.Gateway, "reporting "+cause, func(c *protocol.DescribeClusterResponse) bool {
		return slices.ContainsFunc(health.Assess(c).Problems, func(p string) bool {
			return strings.HasPrefix(p, "broker "+missing.Node+" is down: ") && strings.Contains(p, cause) &&
				!strings.Contains(p, "decommission")
		})
	})
}

// TestStatusNamesOldSnapshots starts one broker on an old snapshot, and then a majority.
func TestStatusNamesOldSnapshots(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 3)
	newest, a, b := members[0], members[1], members[2]
	awaitGrownCatalog(t, members)
	lone, oldA, oldB := a.snapshot(t), a.snapshot(t), b.snapshot(t)
	healthy := func(c *protocol.DescribeClusterResponse) bool { return health.Assess(c).Healthy }
	restart := func(m *member) {
		m.Kill()
		m.restart(t, "--join", newest.Gossip)
		awaitCluster(t, m.Gateway, "healthy", healthy)
		awaitCluster(t, newest.Gateway, "healthy", healthy)
	}
	restart(b)
	restart(a)
	a.Kill()
	lone.startRejected(t, "incarnation", "--gossip", a.Gossip, "--join", newest.Gossip)
	awaitCause(t, newest, a, "old snapshot")
	restart(a)

	for _, m := range members {
		m.Kill()
	}
	oldA.Process, oldB.Process = a.Process, b.Process
	for _, m := range []*member{oldA, oldB} {
		forgetPeers(t, m, a.Gossip, b.Gossip)
	}
	restartTogether(t, oldA, oldB)
	awaitCluster(t, oldA.Gateway, "led", func(c *protocol.DescribeClusterResponse) bool {
		return c.CatalogLeader != 0 && allAlive(c, 2)
	})
	newest.restart(t, "--join", a.Gossip)
	awaitCause(t, oldA, newest, health.NewestRecords)
	r := troupe(t, "", "cluster", "decommission", newest.Node, "--wait=false", "--broker", oldA.Gateway)
	if r.code != cli.ExitFailed || !strings.Contains(r.problems, "--accept-loss") {
		t.Errorf("decommission: %+v", r)
	}
}

// forgetPeers makes a snapshot accept those of its peers, as if all had been taken at one instant. It
// will look for them at the given addresses.
func forgetPeers(t *testing.T, m *member, addresses ...string) {
	t.Helper()
	if err := errors.Join(os.RemoveAll(filepath.Join(m.data(), "reservations")),
		os.WriteFile(filepath.Join(m.data(), "members"), []byte(strings.Join(addresses, "\n")), 0o640)); err != nil {
		t.Fatal(err)
	}
}
