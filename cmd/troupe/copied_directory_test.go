package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/local"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/simulation/testenv"
	"troupe/wal/directory"
)

// snapshot copies a running broker's data directory at one instant, as a volume snapshot does.
func (m *member) snapshot(t *testing.T) *member {
	t.Helper()
	if err := syscall.Kill(m.PID(), syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	defer syscall.Kill(m.PID(), syscall.SIGCONT)
	var status syscall.WaitStatus
	if _, err := syscall.Wait4(m.PID(), &status, syscall.WUNTRACED, nil); err != nil {
		t.Fatal(err)
	}
	copied := &member{directory: t.TempDir()}
	if err := os.CopyFS(copied.data(), os.DirFS(m.data())); err != nil {
		t.Fatal(err)
	}
	return copied
}

// startRejected starts a broker on free ports, and checks that it exits as a copy for the given
// reason.
func (m *member) startRejected(t *testing.T, reason string, more ...string) {
	t.Helper()
	log := filepath.Join(t.TempDir(), "broker.log")
	if p, err := local.StartProcess(t.Context(), m.data(), "127.0.0.1:0", log, more...); err == nil {
		defer p.Kill()
		select {
		case <-p.Exited:
		case <-time.After(testTimeout):
		}
	}
	text, _ := os.ReadFile(log)
	_, message, _ := strings.Cut(string(text), "troupe: this data directory is a copy or is out of date")
	if !strings.Contains(message, reason) || strings.Contains(message, "empty") {
		t.Fatalf("the copy did not exit because of %q:\n%s", reason, text)
	}
}

// restartTogether restarts brokers that need each other to become ready.
func restartTogether(t *testing.T, members ...*member) {
	t.Helper()
	var starting sync.WaitGroup
	for _, m := range members {
		starting.Go(func() { m.restart(t) })
	}
	starting.Wait()
	if t.Failed() {
		t.FailNow()
	}
}

// TestCopiedDirectory takes two snapshots of a running broker. One is started beside the original. The
// other is started only after the original has acknowledged more and the whole cluster has stopped.
func TestCopiedDirectory(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 3)
	must(t, "", "topic", "create", "pets", "--replicas", "3", "--broker", members[0].Gateway)
	must(t, "", "topic", "create", "solo", "--partitions", "1", "--replicas", "1", "--broker", members[0].Gateway)
	awaitTopic(t, members[0].Gateway, "pets", "settled", fullyInSync)
	awaitTopic(t, members[0].Gateway, string(catalog.Name), "settled", fullyInSync)
	original := ledBy(t, members[0].Gateway, "solo", members)
	others := slices.DeleteFunc(slices.Clone(members), func(m *member) bool { return m == original })
	beside, unseen := original.snapshot(t), original.snapshot(t)
	beside.startRejected(t, "is already running at "+original.Gossip, "--join", others[0].Gossip)
	must(t, "cat\n", "produce", "solo", "--broker", original.Gateway)

	var cold []*member
	for _, m := range append([]*member{original}, others...) {
		if err := m.Drain(); err != nil {
			t.Fatal(err)
		}
		cold = append(cold, &member{Process: m.Process, directory: t.TempDir()})
		if err := os.CopyFS(cold[len(cold)-1].data(), os.DirFS(m.data())); err != nil {
			t.Fatal(err)
		}
	}
	beside.startRejected(t, "at an earlier start")
	restartTogether(t, others...)
	unseen.startRejected(t, "the cluster has already seen", "--join", others[0].Gossip)
	unseen.startRejected(t, "at an earlier start")

	// The original returns at another path and address.
	moved := &member{directory: t.TempDir()}
	if err := os.Rename(original.data(), moved.data()); err != nil {
		t.Fatal(err)
	}
	moved.Process = processAt(t, moved.directory, "127.0.0.1:0", "--join", others[0].Gossip)
	if t.Failed() {
		t.FailNow()
	}
	awaitTopic(t, others[0].Gateway, "pets", "whole with the original", fullyInSync)
	if out := must(t, "", "consume", "solo", "--until", "end", "--broker", others[0].Gateway); out != "cat\n" {
		t.Errorf("consumed %q", out)
	}

	// A readmitted copy lacks entries that the leaders know it had, so its replicas are rebuilt.
	must(t, "dog\n", "produce", "pets", "--broker", others[0].Gateway)
	if err := moved.Drain(); err != nil {
		t.Fatal(err)
	}
	if r := troupe(t, "", "cluster", "readmit", unseen.data()); r.code != cli.ExitUsage {
		t.Errorf("readmit without --accept-loss: %+v", r)
	}
	must(t, "", "cluster", "readmit", unseen.data(), "--accept-loss")
	unseen.Process = processAt(t, unseen.directory, "127.0.0.1:0", "--join", others[0].Gossip)
	if t.Failed() {
		t.FailNow()
	}
	awaitTopic(t, unseen.Gateway, "pets", "whole with the copy", fullyInSync)
	must(t, "", "cluster", "status", "--exit-when-healthy", "--brokers", "3", "--interval", "50ms", "--timeout", "1m",
		"--broker", unseen.Gateway)
	if out := must(t, "", "consume", "pets", "--until", "end", "--broker", unseen.Gateway); out != "dog\n" {
		t.Errorf("consumed %q", out)
	}

	// Copies of all directories of the stopped cluster are consistent with each other.
	for _, m := range append(others, unseen) {
		m.Kill()
	}
	restartTogether(t, cold...)
	awaitTopic(t, cold[1].Gateway, "pets", "whole after a restore", fullyInSync)
	if out := must(t, "", "consume", "solo", "--until", "end", "--broker", cold[1].Gateway); out != "cat\n" {
		t.Errorf("consumed %q", out)
	}
}

// TestCopiesStartedTogether starts a broker and a copy of its data directory at the same time. One
// of them exits with advice, and the other keeps running.
func TestCopiesStartedTogether(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 2)
	if err := members[1].Drain(); err != nil {
		t.Fatal(err)
	}
	directories := []string{members[1].directory, t.TempDir()}
	if err := os.CopyFS(filepath.Join(directories[1], "data"), os.DirFS(filepath.Join(directories[0], "data"))); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var starts sync.WaitGroup
	t.Cleanup(func() { cancel(); starts.Wait() })
	ended := make(chan string, 2)
	for _, directory := range directories {
		starts.Go(func() {
			log := filepath.Join(directory, "twin.log")
			p, err := local.StartProcess(ctx, filepath.Join(directory, "data"), "127.0.0.1:0", log, "--join", members[0].Gossip)
			if err == nil {
				defer p.Kill()
				select {
				case <-p.Exited:
				case <-ctx.Done():
				}
			}
			output, _ := os.ReadFile(log)
			ended <- string(output)
		})
	}
	if output := <-ended; !strings.Contains(output, "run the broker on its most recent directory only") {
		t.Errorf("the one that ended does not say what to do:\n%s", output)
	}
	awaitCluster(t, members[0].Gateway, "whole with the other", func(c *protocol.DescribeClusterResponse) bool { return allAlive(c, 2) })
	must(t, "", "topic", "create", "pets", "--broker", members[0].Gateway)
	if len(ended) > 0 {
		t.Errorf("the other has ended, too:\n%s", <-ended)
	}
}

// TestOlderDirectoryInPlace replaces a broker's data directory with an older copy while all brokers
// are down. The broker cannot detect that alone. The first peer to connect has stored a later
// incarnation of it, and must reject it: together they would form a majority that lacks
// acknowledged records.
func TestOlderDirectoryInPlace(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 3)
	keeps, restored, behind := members[0], members[1], members[2]
	must(t, "", "topic", "create", "acked", "--partitions", "1", "--replicas", "3", "--broker", keeps.Gateway)
	// The catalog, too: a copy without a replica of it would not be ready alone.
	for _, topic := range []string{"acked", string(catalog.Name)} {
		awaitTopic(t, keeps.Gateway, topic, "on all three", func(p *protocol.DescribedPartition) bool {
			return p.Ready && p.Settled && len(p.Members) == 3
		})
	}
	writeNumbered(t, keeps.Gateway, 0, 100)
	data, copied := filepath.Join(restored.directory, "data"), filepath.Join(t.TempDir(), "copied")
	if err := restored.Drain(); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(copied, os.DirFS(data)); err != nil {
		t.Fatal(err)
	}
	restored.restart(t, "--join", keeps.Gossip)
	awaitCluster(t, behind.Gateway, "back", func(c *protocol.DescribeClusterResponse) bool { return allAlive(c, 3) })
	awaitTopic(t, behind.Gateway, "acked", "followed again by all", func(p *protocol.DescribedPartition) bool {
		return p.Ready && followedByAll(p)
	})
	// keeps may be the leader, and behind not linked yet
	await(t, behind.Gateway, "the later start written down", func(*client.Client) (bool, error) {
		written, err := os.ReadFile(filepath.Join(behind.directory, "data", "lives"))
		if err != nil {
			return false, err
		}
		met, err := directory.ParsePeerStarts(written)
		return slices.ContainsFunc(met, func(s directory.PeerStart) bool { return s.Node.String() == restored.Node && s.Incarnation > 1 }), err
	})
	behind.Kill() // the other two acknowledge the next records
	writeNumbered(t, keeps.Gateway, 100, 200)
	restored.Kill()
	keeps.Kill()

	if err := errors.Join(os.RemoveAll(data), os.CopyFS(data, os.DirFS(copied))); err != nil {
		t.Fatal(err)
	}
	restored.restart(t)
	var starting sync.WaitGroup
	starting.Go(func() { behind.restart(t) }) // takes seconds: it has no majority until keeps is back
	<-restored.Exited
	log, err := os.ReadFile(filepath.Join(restored.directory, "broker.log"))
	if err != nil {
		t.Fatal(err)
	}
	if output := string(log); !strings.Contains(output, "this data directory is a copy or is out of date") {
		t.Errorf("it ended, and did not say why: %v", restored.Outcome)
	}
	keeps.restart(t, "--join", behind.Gossip)
	starting.Wait()
	if t.Failed() {
		t.FailNow()
	}
	c, err := client.New(client.WithBroker(keeps.Gateway))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	awaitTopic(t, keeps.Gateway, "acked", "led", func(p *protocol.DescribedPartition) bool { return p.Ready })
	seen := 0
	err = readAll(t.Context(), c, "acked", func(r *client.Record) {
		if want := fmt.Sprint(seen); string(r.Value) != want {
			t.Errorf("record %d is %q", seen, r.Value)
		}
		seen++
	})
	if err != nil || seen != 200 {
		t.Errorf("%d of 200 acknowledged records are there: %v", seen, err)
	}
}
