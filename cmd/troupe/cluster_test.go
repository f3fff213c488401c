package main

import (
	"slices"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/protocol"
	"troupe/simulation/testenv"
)

// TestFewerBrokersThanWanted expects more brokers than are up.
func TestFewerBrokersThanWanted(t *testing.T) {
	broker, _ := serving(t)
	got := troupe(t, "", "cluster", "status", "--exit-when-healthy", "--brokers", "3", "--interval", "1ms", "--timeout", "50ms", "--broker", broker.Gateway)
	if got.code != cli.ExitUnhealthy || !strings.Contains(got.out, "1 of 3 expected brokers") || strings.Count(got.out, "\nfeature level ") > 2 {
		t.Errorf("exit %d\n%s%s", got.code, got.out, got.problems)
	}
}

// TestExitWhenHealthy waits for a broker that is started later, as a script does.
func TestExitWhenHealthy(t *testing.T) {
	address := freeAddress(t)
	waited := make(chan result, 1)
	go func() {
		waited <- troupe(t, "", "cluster", "status", "--exit-when-healthy", "--interval", "1ms", "--broker", address)
	}()
	brokerAt(t, t.TempDir(), address)
	if got := <-waited; got.code != cli.ExitOK || !strings.Contains(got.out, ": healthy, 1 broker") {
		t.Errorf("exit %d\n%s%s", got.code, got.out, got.problems)
	}
}

// TestHealthyWithAllReplicas checks health when a leader has just noticed an unreachable replica,
// and no broker reports a problem yet.
func TestHealthyWithAllReplicas(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 3)
	must(t, "", "topic", "create", "pets", "--replicas", "3", "--broker", members[0].Gateway)
	awaitTopic(t, members[0].Gateway, "pets", "settled", fullyInSync)
	awaitTopic(t, members[0].Gateway, "__catalog", "settled", fullyInSync)
	leader, governs := ledBy(t, members[0].Gateway, "pets", members), ledBy(t, members[0].Gateway, "__catalog", members)
	dead := members[slices.IndexFunc(members, func(m *member) bool { return m != leader && m != governs })]
	dead.Kill()
	awaitTopic(t, leader.Gateway, "pets", "without a replica", func(p *protocol.DescribedPartition) bool { return view.MembersIn(p, "away") == 1 })
	wait := []string{"cluster", "status", "--exit-when-healthy", "--interval", "10ms", "--broker", leader.Gateway}
	if got := troupe(t, "", append(wait, "--timeout", "100ms")...); got.code != cli.ExitUnhealthy {
		t.Errorf("without a replica: exit %d\n%s", got.code, got.out)
	}
	dead.restart(t)
	must(t, "", wait...)
}

// TestNeverHealthy checks the timeout and its exit code.
func TestNeverHealthy(t *testing.T) {
	address := freeAddress(t)
	got := troupe(t, "", "cluster", "status", "--exit-when-healthy", "--interval", "1ms", "--timeout", "20ms", "--broker", address)
	if got.code != cli.ExitUnhealthy || !strings.Contains(got.problems, address+" is not healthy after 20ms") {
		t.Errorf("exit %d\n%s", got.code, got.problems)
	}
	got = troupe(t, "", "cluster", "status", "--watch", "--interval", "0s", "--broker", address)
	if got.code != cli.ExitUsage {
		t.Errorf("no interval: exit %d\n%s", got.code, got.problems)
	}
	got = troupe(t, "", "cluster", "status", "--watch", "--broker", "nowhere")
	if got.code != cli.ExitUsage || !strings.Contains(got.problems, "HOST:PORT") {
		t.Errorf("no address: exit %d\n%s", got.code, got.problems)
	}
}

// TestExitCodes checks the help topic that documents the exit codes.
func TestExitCodes(t *testing.T) {
	page := must(t, "", "help", "exit-codes")
	for _, code := range []string{"\n  0 ", "\n  1 ", "\n  2 ", "\n  10 "} {
		if !strings.Contains(page, code) {
			t.Errorf("%q is not in\n%s", code, page)
		}
	}
}
