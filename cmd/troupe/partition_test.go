package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/cmd/troupe/internal/cli"
	topiccmd "troupe/cmd/troupe/internal/command/topic"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/simulation/testenv"
)

// TestPartitionRecover treats two of a partition's three brokers as lost, and continues from the
// third. Then the two return.
func TestPartitionRecover(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 5)
	at := members[0].Gateway
	awaitTopic(t, at, "__catalog", "a catalog on all five", func(p *protocol.DescribedPartition) bool {
		return len(p.Members) == 5 && p.Settled && p.Ready && !slices.ContainsFunc(p.Members, func(m protocol.DescribedReplica) bool {
			return m.Role != "leader" && m.State != "replicate"
		})
	})
	must(t, "", "topic", "create", "pets", "--partitions", "1", "--replicas", "3", "--broker", at)
	must(t, "", "topic", "create", "single", "--partitions", "1", "--replicas", "1", "--broker", at)
	must(t, "cat\ndog\n", "produce", "pets", "--broker", at)
	awaitTopic(t, at, "pets", "three replicas that have caught up", fullyInSync)
	var has, lacks []*member
	var described *protocol.DescribeTopicResponse
	await(t, at, "described", func(c *client.Client) (done bool, err error) {
		described, err = c.DescribeTopic(t.Context(), "pets")
		return err == nil, err
	})
	for _, m := range members {
		if slices.ContainsFunc(described.Partitions[0].Members, func(r protocol.DescribedReplica) bool { return r.Node.String() == m.Node }) {
			has = append(has, m)
		} else {
			lacks = append(lacks, m)
		}
	}
	attempt := func(line string) result {
		return troupe(t, "", append(strings.Fields("partition recover "+line), "--broker", lacks[0].Gateway)...)
	}
	rejects := func(line string, code int, problem string) {
		t.Helper()
		if got := attempt(line); got.code != code || !strings.Contains(got.problems, problem) || got.out != "" {
			t.Errorf("partition recover %s: exit %d\n%s%s\nwant exit %d with %q", line, got.code, got.out, got.problems, code, problem)
		}
	}
	rejects("", cli.ExitUsage, "TOPIC/N")
	rejects("pets --accept-loss", cli.ExitUsage, "TOPIC/N")
	rejects("pets/0", cli.ExitUsage, "--accept-loss")
	rejects("pets/0 --accept-loss --from xyz", cli.ExitUsage, "cluster status")
	rejects("dogs/0 --accept-loss", cli.ExitFailed, "UNKNOWN_TOPIC_OR_PARTITION")
	rejects("pets/0 --accept-loss", cli.ExitFailed, "its leader is broker")
	rejects("single/0 --accept-loss", cli.ExitFailed, "single/0 is available and its leader is broker "+ledBy(t, at, "single", members).Node+": nothing to recover")
	rejects("__catalog/0 --accept-loss", cli.ExitFailed, "NOT_RECOVERABLE")

	survivor, lost := has[0], has[1:]
	lost[0].Kill()
	rejects("pets/0 --accept-loss --from "+survivor.Node, cli.ExitFailed, "NOT_RECOVERABLE")
	lost[1].Kill()
	rejects("pets/0 --accept-loss --from "+lacks[1].Node, cli.ExitFailed, "NOT_RECOVERABLE")
	got := awaitRecovery(t, func() result { return attempt("pets/0 --accept-loss --wait --from " + survivor.Node) })
	if !strings.Contains(got.out, "recovered from the replica on broker "+survivor.Node+" (") || !strings.Contains(got.out, "is available again") {
		t.Errorf("%s%s", got.out, got.problems)
	}
	must(t, "cow\n", "produce", "pets", "--broker", lacks[1].Gateway)
	read := func(m *member) {
		t.Helper()
		got := troupe(t, "", "consume", "pets", "--accept-gaps", "--until", "end", "--broker", m.Gateway)
		if got.code != cli.ExitOK || got.out != "cat\ndog\ncow\n" || !strings.Contains(got.problems,
			"records starting at offset 2 may have been lost") {
			t.Errorf("read %q, exit %d\n%s", got.out, got.code, got.problems)
		}
	}
	read(lacks[0])
	if text := must(t, "", "topic", "describe", "pets", "--broker", survivor.Gateway); !strings.Contains(text, "pets/0 lost its quorum. At ") {
		t.Errorf("described:\n%s", text)
	}
	for _, m := range lost {
		m.restart(t)
	}
	awaitTopic(t, lacks[0].Gateway, "pets", "three replicas again", fullyInSync)
	for _, m := range members {
		read(m)
	}
	var topic topiccmd.JSONTopic
	decode(t, must(t, "", "topic", "describe", "pets", "--output", "json", "--broker", lost[0].Gateway), &topic)
	if r := topic.Partitions[0].Recoveries; topic.Records != 3 || len(r) != 1 || r[0].Node != survivor.Node || len(r[0].GivenUp) != 2 {
		t.Errorf("%d records, recoveries %+v", topic.Records, r)
	}
}

// awaitRecovery retries a recovery until the killed brokers are known to be down.
func awaitRecovery(t *testing.T, attempt func() result) result {
	t.Helper()
	pause := time.NewTicker(200 * time.Millisecond)
	defer pause.Stop()
	deadline := time.NewTimer(testTimeout)
	defer deadline.Stop()
	for {
		got := attempt()
		switch {
		case got.code == cli.ExitOK:
			return got
		case !strings.Contains(got.problems, "NOT_RECOVERABLE"):
			t.Fatalf("exit %d: %s", got.code, got.problems)
		}
		select {
		case <-pause.C:
		case <-deadline.C:
			t.Fatal(fmt.Errorf("not recovered after %v: %s", testTimeout, got.problems))
		}
	}
}
