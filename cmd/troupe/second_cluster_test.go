package main

import (
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/simulation/testenv"
)

// TestFirstBrokerWithoutItsDisk starts the first broker, which has no --join, on an empty directory
// while the others are down, and writes to it. It is fenced when they return.
func TestFirstBrokerWithoutItsDisk(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 3)
	awaitTopic(t, members[0].Gateway, "__catalog", "on all three", fullyInSync)
	for _, m := range members[1:] {
		await(t, m.Gateway, "both peers remembered", func(*client.Client) (bool, error) {
			text, err := os.ReadFile(filepath.Join(m.data(), "members"))
			return len(strings.Fields(string(text))) == 2, err
		})
	}
	for _, m := range members {
		m.Kill()
	}
	web, kafka, registry := freeAddress(t), freeAddress(t), freeAddress(t)
	empty := &member{Process: members[0].Process, directory: t.TempDir()}
	empty.restart(t, "--http", web, "--kafka", kafka, "--registry", registry)
	must(t, "", "topic", "create", "orders", "--partitions", "1", "--broker", empty.Gateway)
	must(t, "paid\n", "produce", "orders", "--broker", empty.Gateway)
	restartTogether(t, members[1:]...)

	const problem = "started a second cluster"
	checkFenced := func() {
		t.Helper()
		if r := troupe(t, "", "cluster", "status", "--broker", empty.Gateway); r.code != cli.ExitUnhealthy ||
			!strings.Contains(r.out, "--new-cluster") {
			t.Errorf("cluster status: %+v", r)
		}
		if status, body := get(t, web, "/readyz"); status != http.StatusServiceUnavailable || !strings.Contains(body, problem) {
			t.Errorf("/readyz: %d %s", status, body)
		}
		if out := must(t, "", "consume", "orders", "--until", "end", "--broker", empty.Gateway); out != "paid\n" {
			t.Errorf("consumed %q", out)
		}
		for _, address := range []string{kafka, registry} {
			await(t, empty.Gateway, address+" closed", func(*client.Client) (bool, error) {
				conn, err := net.Dial("tcp", address)
				if err == nil {
					conn.Close()
				}
				return err != nil, nil
			})
		}
	}
	await(t, empty.Gateway, "fenced", func(*client.Client) (bool, error) {
		_, err := os.Stat(filepath.Join(empty.data(), "fenced"))
		return err == nil, err
	})
	checkFenced()
	awaitCluster(t, members[1].Gateway, "unaffected", func(c *protocol.DescribeClusterResponse) bool { return allAlive(c, 2) })
	awaitCause(t, members[1], members[0], "a second cluster")

	// On another gossip port no notice arrives, so the fence must come from the directory.
	empty.Kill()
	empty.restart(t, "--http", web, "--kafka", kafka, "--registry", registry, "--gossip", "127.0.0.1:0")
	checkFenced()

	empty.Kill()
	empty.restart(t, "--gossip", members[0].Gossip, "--new-cluster")
	must(t, "shipped\n", "produce", "orders", "--broker", empty.Gateway)
	empty.Kill()
	empty.restart(t)
	must(t, "billed\n", "produce", "orders", "--broker", empty.Gateway)
}

func TestRequireInitialized(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	m := &member{directory: t.TempDir()}
	r := troupe(t, "", "serve", "--data", m.data(), "--require-initialized", "--gateway", "127.0.0.1:0",
		"--peer", "127.0.0.1:0", "--gossip", "127.0.0.1:0", "--http", "", "--kafka", "")
	if r.code != cli.ExitFailed || !strings.Contains(r.problems, "troupe init "+m.data()) {
		t.Errorf("serve on a missing directory: %+v", r)
	}
	if _, err := os.Stat(m.data()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the refused start created the directory: %v", err)
	}
	out := must(t, "", "init", m.data())
	if r := troupe(t, "", "init", m.data()); r.code != cli.ExitFailed || !strings.Contains(r.problems, "already") {
		t.Errorf("a second init: %+v", r)
	}
	m.Process = processAt(t, m.directory, "127.0.0.1:0", "--require-initialized")
	if m.Process == nil {
		t.FailNow()
	}
	if !strings.Contains(out, m.Node) {
		t.Errorf("init printed %q, but the broker is %s", out, m.Node)
	}
	must(t, "", "topic", "create", "orders", "--broker", m.Gateway)
}
