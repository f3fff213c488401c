package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"troupe/cmd/troupe/local"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/wal"
)

// TestCopiedDirectory starts a copy of a living broker's data directory. It serves nobody, not even what its original has for itself
// alone, and the original goes on.
func TestCopiedDirectory(t *testing.T) {
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 3)
	must(t, "", "topic", "create", "pets", "--replicas", "3", "--broker", members[0].Gateway)
	must(t, "", "topic", "create", "solo", "--replicas", "1", "--broker", members[0].Gateway)
	awaitTopic(t, members[0].Gateway, "pets", "settled", whole)
	alone := ledBy(t, members[0].Gateway, "solo", members)
	copied := filepath.Join(t.TempDir(), "data")
	if err := os.CopyFS(copied, os.DirFS(filepath.Join(alone.directory, "data"))); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended, web := make(chan int, 1), freeAddress(t)
	go func() {
		ended <- execute(ctx, []string{"serve", "--data", copied, "--gateway", "127.0.0.1:0", "--join", members[0].Gossip, "--http", web},
			strings.NewReader(""), io.Discard, io.Discard)
	}()
	other(members, alone).awaitLog(t, 1, "a previous incarnation of this broker is still running elsewhere")
	await(t, members[0].Gateway, "said why the copy serves nobody", func(*client.Client) (bool, error) {
		_, reason := get(t, web, "/readyz") // which was open before it gossiped
		return strings.Contains(reason, "whether another instance of this broker is running"), errors.New(reason)
	})
	cancel()
	<-ended
	must(t, "cat\n", "produce", "pets", "--broker", members[1].Gateway)
	awaitTopic(t, members[0].Gateway, "pets", "whole with the original", whole)
	alone.Kill()
	alone.again(t)
	awaitTopic(t, other(members, alone).Gateway, "pets", "whole after a restart of the original", whole)
}

// TestCopiesStartedTogether starts a broker and a copy of its data directory at the same moment: one of them ends, and says what to do,
// the other one is the broker.
func TestCopiesStartedTogether(t *testing.T) {
	if !besideOthers(t) {
		return
	}
	if testing.Short() {
		t.Skip("it starts broker processes")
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
			said, _ := os.ReadFile(log)
			ended <- string(said)
		})
	}
	if said := <-ended; !strings.Contains(said, "start it with an empty data directory and --join") {
		t.Errorf("the one that ended does not say what to do:\n%s", said)
	}
	awaitCluster(t, members[0].Gateway, "whole with the other", func(c *protocol.DescribeClusterResponse) bool { return allAlive(c, 2) })
	must(t, "", "topic", "create", "pets", "--broker", members[0].Gateway)
	if len(ended) > 0 {
		t.Errorf("the other has ended, too:\n%s", <-ended)
	}
}

// TestOlderDirectoryInPlace puts an older copy of a broker's data directory in its place while everybody is down. Alone it cannot
// know. The first broker that it meets has met later starts of it, before its own start, and refuses it: together they would be a
// majority that has forgotten what was acknowledged.
func TestOlderDirectoryInPlace(t *testing.T) {
	if !besideOthers(t) {
		return
	}
	if testing.Short() {
		t.Skip("it starts broker processes")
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
	restored.again(t, "--join", keeps.Gossip)
	awaitCluster(t, behind.Gateway, "back", func(c *protocol.DescribeClusterResponse) bool { return allAlive(c, 3) })
	awaitTopic(t, behind.Gateway, "acked", "followed again by all", func(p *protocol.DescribedPartition) bool {
		return p.Ready && followedByAll(p)
	})
	await(t, behind.Gateway, "the later start written down", func(*client.Client) (bool, error) { // keeps may lead, and behind not be linked yet
		written, err := os.ReadFile(filepath.Join(behind.directory, "data", "lives"))
		if err != nil {
			return false, err
		}
		met, err := wal.ParsePeerStarts(written)
		return slices.ContainsFunc(met, func(s wal.PeerStart) bool { return s.Node.String() == restored.Node && s.Incarnation > 1 }), err
	})
	behind.Kill() // what comes now is acknowledged by the two others
	writeNumbered(t, keeps.Gateway, 100, 200)
	restored.Kill()
	keeps.Kill()

	if err := errors.Join(os.RemoveAll(data), os.CopyFS(data, os.DirFS(copied))); err != nil {
		t.Fatal(err)
	}
	restored.again(t)
	var starting sync.WaitGroup
	starting.Go(func() { behind.again(t) }) // which takes seconds: it has no majority until keeps is back
	<-restored.Exited
	log, err := os.ReadFile(filepath.Join(restored.directory, "broker.log"))
	if err != nil {
		t.Fatal(err)
	}
	if said := string(log); !strings.Contains(said, "this data directory is a copy or is out of date") {
		t.Errorf("it ended, and did not say why: %v", restored.Outcome)
	}
	keeps.again(t, "--join", behind.Gossip)
	if starting.Wait(); t.Failed() {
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
