package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/simulation/testenv"
)

// smallDisk mounts a file system of a few MiB in memory, where that is permitted.
func smallDisk(t *testing.T) string {
	t.Helper()
	return mountMemory(t, "size=24m")
}

func mountMemory(t *testing.T, options string) string {
	t.Helper()
	path := t.TempDir()
	if err := syscall.Mount("tmpfs", path, "tmpfs", 0, options); err != nil {
		testenv.Unsupported(t, "no small file system can be mounted here: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(path, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return path
}

// TestDiskReallyFull fills a real disk through a real broker. The broker rejects writes with
// advice, keeps serving reads, and accepts writes again without a restart once the advice is
// followed.
func TestDiskReallyFull(t *testing.T) {
	testenv.Long(t)
	t.Setenv("TROUPE_DATA_RESERVE_BYTES", "8MiB")
	p := brokerAt(t, smallDisk(t), "127.0.0.1:0")
	at := "--broker=" + p.Gateway
	must(t, "", "topic", "create", "pets", at)
	writer, err := client.New(client.WithBroker(p.Gateway), client.WithDeliveryTimeout(2*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	line := bytes.Repeat([]byte("x"), 500_000)
	produce := func() error { return writer.ProduceSync(t.Context(), &client.Record{Topic: "pets", Value: line}) }
	acknowledged := 0
	for ; err == nil; err = produce() {
		acknowledged++
		if acknowledged > 60 {
			t.Fatal("the disk does not fill")
		}
	}
	acknowledged-- // the first iteration produced nothing
	for _, part := range []string{"DISK_FULL", "8.0 MiB", "topic trim"} {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("the refusal does not name %q: %v", part, err)
		}
	}
	if got := must(t, "", "consume", "pets", "--from", "start", "--until", "end", at); len(got) != acknowledged*(len(line)+1) {
		t.Fatalf("%d bytes of %d records are served", len(got), acknowledged)
	}
	if got := troupe(t, "", "topic", "create", "dogs", at); got.code == cli.ExitOK || !strings.Contains(got.problems, "topic trim") {
		t.Fatalf("a topic on a full disk: %+v", got)
	}
	if got := troupe(t, "", "cluster", "status", at); !strings.Contains(got.out+got.problems, "free") {
		t.Errorf("cluster status says nothing of it: %+v", got)
	}
	must(t, "", "topic", "trim", "pets", "--before", "end", at)
	deadline := time.Now().Add(20 * time.Second)
	for err = produce(); err != nil; err = produce() {
		if time.Now().After(deadline) {
			t.Fatalf("the disk is free, and produce is still refused: %v", err)
		}
	}
}

// fill fills the disk to its last byte, as another process might.
func fill(t *testing.T, disk string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(disk, "others"), make([]byte, 64<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("the disk does not fill: %v", err)
	}
}

// TestTrimFreesAFullDisk trims a topic on a disk without any free space, also after a restart.
func TestTrimFreesAFullDisk(t *testing.T) {
	testenv.Long(t)
	t.Setenv("TROUPE_DATA_RESERVE_BYTES", "1MiB")
	disk := smallDisk(t)
	p := brokerAt(t, disk, "127.0.0.1:0")
	must(t, "", "topic", "create", "pets", "--broker", p.Gateway)
	must(t, strings.Repeat(strings.Repeat("x", 1000)+"\n", 8000), "produce", "pets", "--compression", "none", "--broker", p.Gateway)
	p.Kill()
	fill(t, disk)
	p = brokerAt(t, disk, p.Gateway)
	if got := must(t, "", "consume", "pets", "-n", "1", "--broker", p.Gateway); len(got) != 1001 {
		t.Errorf("%d bytes are served", len(got))
	}
	must(t, "", "topic", "trim", "pets", "--before", "end", "--broker", p.Gateway)
	must(t, "more\n", "produce", "pets", "--broker", p.Gateway) // retries until space is free
}

// TestTrimFreesAFullFollower trims a topic while one of three brokers has no space for new records,
// or even for the entry that deletes the old ones.
func TestTrimFreesAFullFollower(t *testing.T) {
	testenv.Long(t)
	t.Run("to the end", func(t *testing.T) { trimWithFullFollower(t, 1, "end") })
	// The leader still has every entry that the follower lacks, so it sends no snapshot.
	t.Run("within its log", func(t *testing.T) { trimWithFullFollower(t, 3, "13000") })
}

// trimWithFullFollower writes rounds of 5 MB before the disk fills, and one more afterwards.
func trimWithFullFollower(t *testing.T, rounds int, before string) {
	t.Setenv("TROUPE_DATA_RESERVE_BYTES", "1MiB")
	members := cluster(t, 2)
	full := &member{directory: smallDisk(t)}
	full.Process = processAt(t, full.directory, "127.0.0.1:0", "--join", members[0].Gossip)
	if full.Process == nil {
		t.FailNow()
	}
	at := "--broker=" + members[0].Gateway
	awaitCluster(t, members[0].Gateway, "three brokers", func(c *protocol.DescribeClusterResponse) bool {
		return len(c.Nodes) == 3 && c.Nodes[0].State == "active" && c.Nodes[1].State == "active" && c.Nodes[2].State == "active"
	})
	must(t, "", "topic", "create", "pets", "--replicas", "3", at)
	awaitTopic(t, members[0].Gateway, "pets", "three replicas", fullyInSync)
	lines := strings.Repeat(strings.Repeat("x", 1000)+"\n", 5000)
	must(t, strings.Repeat(lines, rounds), "produce", "pets", "--compression", "none", at)
	awaitTopic(t, members[0].Gateway, "pets", "three replicas that have caught up", fullyInSync)
	fill(t, full.directory)
	must(t, lines, "produce", "pets", "--compression", "none", at)
	must(t, "", "topic", "trim", "pets", "--before", before, at)
	awaitTopic(t, members[0].Gateway, "pets", "the third has caught up", fullyInSync)
	must(t, "more\n", "produce", "pets", at)
}

// The broker would keep the topic for a day if it had the room.
func TestDeleteFreesAFullDisk(t *testing.T) {
	testenv.Long(t)
	t.Setenv("TROUPE_DATA_RESERVE_BYTES", "1MiB")
	disk := smallDisk(t)
	c := transactionTest{t, brokerAt(t, disk, "127.0.0.1:0").Gateway}
	c.run("", "topic create pets", cli.ExitOK)
	c.run("", "topic create vets", cli.ExitOK)
	lines := strings.Repeat(strings.Repeat("x", 1000)+"\n", 2000)
	c.run(strings.Repeat(lines, 6), "produce pets --compression none", cli.ExitOK)
	fill(t, disk)
	await(t, c.broker, "a measurement of the disk", func(broker *client.Client) (bool, error) {
		topic, err := broker.DescribeTopic(t.Context(), "pets")
		return err == nil && topic.UndeleteMillis == 0, err
	})
	c.run("", "topic delete pets", cli.ExitOK, "permanently deletes")
	await(t, c.broker, "the purge", func(broker *client.Client) (bool, error) {
		listed, err := broker.ListDeletedTopics(t.Context(), "")
		return err == nil && len(listed.Topics) == 0, err
	})
	c.run(lines, "produce vets --compression none", cli.ExitOK)
}

// The topic has few bytes, but its files are what the disk lacks.
func TestDeleteFreesInodes(t *testing.T) {
	testenv.Long(t)
	disk := mountMemory(t, "size=1g,nr_inodes=300")
	c := transactionTest{t, brokerAt(t, disk, "127.0.0.1:0").Gateway}
	c.run("", "topic create pets --partitions 20", cli.ExitOK)
	c.run("", "topic create vets --partitions 1", cli.ExitOK)
	c.run("cat\n", "produce pets", cli.ExitOK)
	for n := 0; os.WriteFile(filepath.Join(disk, "other-"+strconv.Itoa(n)), nil, 0o600) == nil; n++ {
	}
	await(t, c.broker, "a measurement of the disk", func(broker *client.Client) (bool, error) {
		topic, err := broker.DescribeTopic(t.Context(), "pets")
		return err == nil && topic.UndeleteMillis == 0, err
	})
	c.run("", "topic delete pets", cli.ExitOK, "permanently deletes")
	await(t, c.broker, "the purge", func(broker *client.Client) (bool, error) {
		listed, err := broker.ListDeletedTopics(t.Context(), "")
		return err == nil && len(listed.Topics) == 0, err
	})
	c.run("dog\n", "produce vets", cli.ExitOK)
}
