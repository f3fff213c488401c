package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/local"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/simulation/testenv"
)

// data returns a member's data directory.
func (m *member) data() string { return filepath.Join(m.directory, "data") }

// loseData moves a member's data directory to a temporary directory, and returns the latter.
func (m *member) loseData(t *testing.T) (copied string) {
	t.Helper()
	copied = t.TempDir()
	if err := os.CopyFS(filepath.Join(copied, "data"), os.DirFS(m.data())); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(m.data()); err != nil {
		t.Fatal(err)
	}
	return copied
}

// lostCatalog creates a cluster of three with a replicated topic, kills all brokers, and recovers
// the catalog from the first. It returns the members and the new epoch.
func lostCatalog(t *testing.T) (members []*member, epoch string) {
	members = cluster(t, 3)
	at := members[0].Gateway
	awaitTopic(t, at, "__catalog", "a catalog on all three", fullyInSync)
	must(t, "", "topic", "create", "pets", "--partitions", "2", "--replicas", "3", "--broker", at)
	must(t, "cat\ndog\nowl\nbee\n", "produce", "pets", "--broker", at)
	awaitTopic(t, at, "pets", "three replicas with all of it", func(p *protocol.DescribedPartition) bool {
		for _, m := range p.Members {
			if m.Role != "leader" && m.Match != p.Members[slices.IndexFunc(p.Members, func(r protocol.DescribedReplica) bool { return r.Role == "leader" })].Match {
				return false
			}
		}
		return fullyInSync(p)
	})
	for _, m := range members {
		m.Kill()
	}
	from := []string{"cluster", "recover", "--from", members[0].data()}
	refused := func(code int, problem string, more ...string) string {
		t.Helper()
		got := troupe(t, "", append(slices.Clone(from), more...)...)
		if got.code != code || !strings.Contains(got.problems, problem) {
			t.Fatalf("cluster recover %v: exit %d\n%s%s\nwant exit %d with %q", more, got.code, got.out, got.problems, code, problem)
		}
		return got.out
	}
	if has := refused(cli.ExitUsage, "--accept-loss"); !strings.Contains(has, "1 topic, 2 partitions, 3 brokers") || strings.Count(has, "on broker") != 3 {
		t.Fatalf("it has:\n%s", has)
	}
	done := must(t, "", append(from, "--accept-loss")...)
	epoch = regexp.MustCompile(`--epoch (\S+)`).FindStringSubmatch(done)[1]
	t.Log(done)
	for range 2 { // the second run has nothing to do
		if again := must(t, "", append(from, "--accept-loss")...); !strings.Contains(again, "nothing to recover") || !strings.Contains(again, epoch) {
			t.Fatal(again)
		}
	}
	return members, epoch
}

// checkConsumed compares a topic's records with want, ignoring the order between partitions.
func checkConsumed(t *testing.T, gateway, topic string, want ...string) {
	t.Helper()
	checkRecords(t, topic, must(t, "", "consume", topic, "--until", "end", "--broker", gateway), want)
}

// checkRecovered is checkConsumed for a topic in which a recovery has left gaps.
func checkRecovered(t *testing.T, gateway, topic string, want ...string) {
	t.Helper()
	checkRecords(t, topic, must(t, "", "consume", topic, "--until", "end", "--accept-gaps", "--broker", gateway), want)
}

func checkRecords(t *testing.T, topic, printed string, want []string) {
	t.Helper()
	got := strings.Fields(printed)
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("%s holds %q, not %q", topic, got, want)
	}
}

// expectExit starts a broker, and checks that it fails and that its log contains why.
func (m *member) expectExit(t *testing.T, why string) {
	t.Helper()
	p, err := local.StartProcess(t.Context(), m.data(), m.Gateway, filepath.Join(m.directory, "broker.log"), "--peer", m.Peer, "--gossip", m.Gossip)
	if err == nil {
		<-p.Exited
		err = p.Outcome
	}
	if err == nil {
		t.Fatal("it ended as if all were well")
	}
	log, problem := os.ReadFile(filepath.Join(m.directory, "broker.log"))
	if !strings.Contains(string(log), why) {
		t.Fatalf("%v, %v: the log does not tell %q:\n%s", err, problem, why, log)
	}
}

// TestRecoveredCatalogIsFollowed treats two of three brokers as lost, and recovers the catalog from
// the third. One of the two returns with all its data. It is rejected until it adopts the new
// catalog, and then its partitions are intact.
func TestRecoveredCatalogIsFollowed(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members, epoch := lostCatalog(t)
	survivor, back := members[0], members[1]
	survivor.restart(t)
	if survivor.Process == nil {
		t.FailNow()
	}
	awaitTopic(t, survivor.Gateway, "__catalog", "led by the survivor", func(p *protocol.DescribedPartition) bool {
		return p.Ready && p.Leader.String() == survivor.Node && len(p.Recoveries) == 1
	})
	for _, line := range [][]string{{"cluster", "recover", "--from", survivor.data()}, {"cluster", "adopt", survivor.data(), "--epoch", epoch}} {
		if got := troupe(t, "", line...); got.code != cli.ExitFailed || !strings.Contains(got.problems, "in use") {
			t.Errorf("%v while a broker runs: exit %d\n%s%s", line, got.code, got.out, got.problems)
		}
	}

	back.expectExit(t, "cluster adopt")
	awaitCluster(t, survivor.Gateway, "without the old broker", func(c *protocol.DescribeClusterResponse) bool {
		return c.Epoch == epoch && !slices.ContainsFunc(c.Nodes, func(n protocol.ClusterNode) bool { return n.Alive && n.Node.String() == back.Node })
	})
	if got := troupe(t, "", "cluster", "adopt", back.data(), "--epoch", epoch[:len(epoch)-1]+"z"); got.code != cli.ExitUsage {
		t.Errorf("a mistyped epoch: exit %d\n%s%s", got.code, got.out, got.problems)
	}
	adopted := must(t, "", "cluster", "adopt", back.data(), "--epoch", epoch)
	if kept := regexp.MustCompile(`moved to (\S+);`).FindStringSubmatch(adopted); kept == nil {
		t.Errorf("what was kept is not told: %s", adopted)
	} else if _, err := os.Stat(filepath.Join(kept[1], "hardstate")); err != nil {
		t.Error(err)
	}
	must(t, "", "cluster", "adopt", back.data(), "--epoch", epoch)

	back.restart(t)
	awaitTopic(t, survivor.Gateway, "pets", "led again", func(p *protocol.DescribedPartition) bool { return p.Ready })
	checkConsumed(t, back.Gateway, "pets", "cat", "dog", "owl", "bee")
	must(t, "elk\n", "produce", "pets", "--broker", back.Gateway)
	members[2].expectExit(t, "cluster adopt")
	must(t, "", "cluster", "adopt", members[2].data(), "--epoch", epoch)
	members[2].restart(t)
	awaitTopic(t, members[2].Gateway, "__catalog", "a catalog on all three", fullyInSync)
	awaitTopic(t, members[2].Gateway, "pets", "whole", fullyInSync)
	checkConsumed(t, members[2].Gateway, "pets", "cat", "dog", "owl", "bee", "elk")
	must(t, "", "topic", "create", "new", "--partitions", "1", "--replicas", "3", "--broker", back.Gateway)
	must(t, "ant\n", "produce", "new", "--broker", back.Gateway)
	if got := must(t, "", "topic", "describe", "__catalog", "--broker", back.Gateway); !strings.Contains(got, "lost its quorum") {
		t.Errorf("the loss is not shown:\n%s", got)
	}
	// Not healthy yet is fine: a replica of the new topic may still be opening.
	if got := troupe(t, "", "cluster", "status", "--broker", back.Gateway); !strings.Contains(got.out, epoch) {
		t.Errorf("the epoch is not shown:\n%s%s", got.out, got.problems)
	}
}

// TestRecoveredCatalogLacksWhatTheLostOneMade recovers from a broker that was down when a topic was
// created. The topic is gone, the brokers with its logs report them, and a new topic of the same
// name starts empty.
func TestRecoveredCatalogLacksWhatTheLostOneMade(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 3)
	survivor, others := members[0], members[1:]
	awaitTopic(t, survivor.Gateway, "__catalog", "a catalog on all three", fullyInSync)
	survivor.Kill()
	await(t, others[0].Gateway, "a topic that the survivor never hears of", func(*client.Client) (bool, error) {
		got := troupe(t, "", "topic", "create", "late", "--partitions", "6", "--replicas", "1", "--if-not-exists", "--broker", others[0].Gateway)
		return got.code == cli.ExitOK, errors.New(got.problems)
	})
	for _, m := range others {
		m.Kill()
	}
	done := must(t, "", "cluster", "recover", "--from", survivor.data(), "--accept-loss")
	epoch := regexp.MustCompile(`--epoch (\S+)`).FindStringSubmatch(done)[1]
	survivor.restart(t)
	for _, m := range others {
		must(t, "", "cluster", "adopt", m.data(), "--epoch", epoch)
		m.restart(t)
		if m.Process == nil {
			t.FailNow()
		}
	}
	awaitCluster(t, survivor.Gateway, "what it does not know is shown", func(c *protocol.DescribeClusterResponse) bool {
		return slices.ContainsFunc(c.Nodes, func(n protocol.ClusterNode) bool {
			return n.Node.String() != survivor.Node && slices.ContainsFunc(n.Problems, func(p string) bool { return strings.Contains(p, "does not list") })
		})
	})
	must(t, "", "topic", "create", "late", "--partitions", "1", "--replicas", "3", "--broker", survivor.Gateway)
	must(t, "elk\n", "produce", "late", "--broker", others[0].Gateway)
	checkConsumed(t, others[1].Gateway, "late", "elk")
	awaitTopic(t, others[0].Gateway, "__catalog", "a catalog on all three", fullyInSync)
}

// TestRecoveredCatalogOfAWipedCluster permanently loses two of three data directories. Empty
// brokers replace them, the lost ones are decommissioned, and a partition that lost its quorum
// continues from the survivor.
func TestRecoveredCatalogOfAWipedCluster(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members, epoch := lostCatalog(t)
	survivor := members[0]
	lost := []string{members[1].Node, members[2].Node}
	old := &member{directory: members[1].loseData(t), Process: members[1].Process}
	members[2].loseData(t)
	survivor.restart(t)
	if survivor.Process == nil {
		t.FailNow()
	}
	for _, m := range members[1:] {
		m.restart(t, "--join", survivor.Gossip)
		if m.Process == nil {
			t.FailNow()
		}
	}
	for n := range 2 {
		must(t, "", "partition", "recover", "pets/"+string(rune('0'+n)), "--accept-loss", "--wait", "--broker", survivor.Gateway)
	}
	checkRecovered(t, members[1].Gateway, "pets", "cat", "dog", "owl", "bee")
	must(t, "elk\n", "produce", "pets", "--broker", members[2].Gateway)
	for _, node := range lost {
		await(t, survivor.Gateway, "let go of "+node, func(*client.Client) (bool, error) {
			got := troupe(t, "", "cluster", "decommission", node, "--broker", survivor.Gateway)
			return got.code == cli.ExitOK, errors.New(got.problems)
		})
	}
	awaitTopic(t, members[2].Gateway, "__catalog", "a catalog on all three", fullyInSync)
	awaitTopic(t, members[2].Gateway, "pets", "whole", fullyInSync)
	checkRecovered(t, members[2].Gateway, "pets", "cat", "dog", "owl", "bee", "elk")

	members[1].Kill()
	old.expectExit(t, epoch)
}
