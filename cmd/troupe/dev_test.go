package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/local"
	"troupe/simulation/testenv"
)

// TestDev runs a local cluster twice on the same data, and stops it as Ctrl-C does.
func TestDev(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	data := t.TempDir()
	for round := range 2 {
		ctx, interrupt := context.WithCancel(context.WithoutCancel(t.Context()))
		from, to := io.Pipe()
		ended := make(chan int, 1)
		go func() {
			ended <- execute(ctx, []string{"dev", "--nodes", "3", "--port", "0", "--data", data}, strings.NewReader(""), to, t.Output())
			to.Close()
		}()
		brokers := ""
		lines := bufio.NewScanner(from)
		for lines.Scan() && !strings.Contains(lines.Text(), "Ctrl-C") {
			if _, address, found := strings.Cut(lines.Text(), "export TROUPE_BROKER="); found {
				brokers = address
			}
		}
		if brokers == "" {
			interrupt()
			t.Fatalf("round %d: no brokers told; exit %d", round, <-ended)
		}
		if round == 0 {
			must(t, "", "topic", "create", "pets", "--broker", brokers)
		}
		must(t, fmt.Sprintf("round %d\n", round), "produce", "pets", "--broker", brokers)
		if got := must(t, "", "consume", "pets", "--until", "end", "--broker", brokers); !strings.HasSuffix(got, fmt.Sprintf("round %d\n", round)) {
			t.Errorf("round %d: read %q", round, got)
		}
		if got := must(t, "", "consume", "pets", "--group", "g", "-n", "1", "--broker", brokers); got != fmt.Sprintf("round %d\n", round) {
			t.Errorf("round %d: the group read %q", round, got)
		}
		interrupt()
		for lines.Scan() { // until it has ended
		}
		if code := <-ended; code != cli.ExitOK {
			t.Errorf("round %d: exit %d", round, code)
		}
	}
}

// TestDevRefusals checks the errors for invalid flags.
func TestDevRefusals(t *testing.T) {
	for _, arguments := range [][]string{{"dev", "--nodes", "0"}, {"dev", "--nodes", "10"}, {"dev", "--port", "65530"}, {"bench", "failover", "--nodes", "2"},
		{"bench", "open", "--bytes", "much"}, {"bench", "open", "--partitions", "0"}, {"bench", "open", "--rounds", "0"}} {
		if got := troupe(t, "", arguments...); got.code != cli.ExitUsage {
			t.Errorf("%v: exit %d\n%s", arguments, got.code, got.problems)
		}
	}
}

// TestDevPortTaken checks that the error of a broker that cannot start is reported immediately, and
// that the others do not wait for it.
func TestDevPortTaken(t *testing.T) {
	c, err := local.NewCluster(t.TempDir(), 3, 0)
	if err != nil {
		t.Fatal(err)
	}
	taken, err := net.Listen("tcp", c.Brokers[2].Kafka)
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	_, port, err := net.SplitHostPort(taken.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(t.Context()); err == nil || !strings.Contains(err.Error(), "is taken") || strings.Contains(err.Error(), "was not ready") {
		t.Errorf("started: %v", err)
	}
	if got := troupe(t, "", "dev", "--nodes", "1", "--port", port, "--data",
		t.TempDir()); !strings.Contains(got.problems, "--port 0` to pick free ports") {
		t.Errorf("exit %d\n%s", got.code, got.problems)
	}
}

// TestLocalBrokersAreStopped checks that stopping a cluster succeeds after one broker was killed,
// as `troupe dev` suggests doing.
func TestLocalBrokersAreStopped(t *testing.T) {
	testenv.Long(t)
	c, err := local.NewCluster(t.TempDir(), 2, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.Brokers[1].Kill()
	if err := c.Drain(); err != nil {
		t.Errorf("stopped: %v", err)
	}
	select {
	case <-c.Brokers[0].Exited:
	default:
		t.Error("one goes on")
	}
}

// unread is an output whose reader has exited.
type unread struct{ tried func() }

// Write fails as it does on a pipe without a reader.
func (u unread) Write([]byte) (int, error) {
	u.tried()
	return 0, syscall.EPIPE
}

// TestDevIsNotRead runs dev with an output that never has a reader, as in `troupe dev | head -0`.
// The brokers run until they are stopped.
func TestDevIsNotRead(t *testing.T) {
	ctx, interrupt := context.WithCancel(context.WithoutCancel(t.Context()))
	defer interrupt()
	if code := execute(ctx, []string{"dev", "--nodes", "1", "--port", "0", "--data", t.TempDir()}, strings.NewReader(""), unread{interrupt}, t.Output()); code != cli.ExitOK {
		t.Errorf("exit %d", code)
	}
}
