package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/simulation/testenv"
)

// TestServeRefusals checks that each startup error names the remedy.
func TestServeRefusals(t *testing.T) {
	testenv.Long(t)
	directory := t.TempDir()
	p := brokerAt(t, directory, "127.0.0.1:0")
	for _, c := range []struct {
		name      string
		arguments []string
		code      int
		problems  string
	}{
		{"port taken", []string{"--data", t.TempDir(), "--gateway", p.Gateway}, cli.ExitFailed, "is taken"},
		{"data in use", []string{"--data", filepath.Join(directory, "data"), "--gateway", "127.0.0.1:0"}, cli.ExitFailed, "another broker is running on it"},
		{"a certificate without its key", []string{"--data", t.TempDir(), "--gateway", "127.0.0.1:0", "--certificate", "a"}, cli.ExitUsage, "--key"},
		{"a certificate that is none", []string{"--data", t.TempDir(), "--gateway", "127.0.0.1:0", "--certificate", os.DevNull, "--key", os.DevNull}, cli.ExitUsage, "cannot load TLS certificate"},
		{"gossip off loopback", []string{"--data", t.TempDir(), "--gateway", "127.0.0.1:0", "--gossip", "0.0.0.0:0"}, cli.ExitUsage, "troupe secret new"},
		{"peers off loopback", []string{"--data", t.TempDir(), "--gateway", "127.0.0.1:0", "--peer", ":0"}, cli.ExitUsage, "troupe secret new"},
		{"far seed", []string{"--data", t.TempDir(), "--gateway", "127.0.0.1:0", "--join", strings.Replace(p.Gossip, "127.0.0.1", "0.0.0.0", 1)}, cli.ExitUsage, "troupe secret new"},
		{"gossip port taken", []string{"--data", t.TempDir(), "--gateway", "127.0.0.1:0", "--gossip", p.Gossip}, cli.ExitFailed, "--gossip " + p.Gossip + " is taken"},
		{"peer port taken", []string{"--data", t.TempDir(), "--gateway", "127.0.0.1:0", "--peer", p.Peer}, cli.ExitFailed, "--peer " + p.Peer + " is taken"},
		{"too few expected", []string{"--gateway", "127.0.0.1:0", "--join", "localhost", "--bootstrap-expect", "3"}, cli.ExitUsage, "exactly 3 addresses"},
		{"no secret in the file", []string{"--data", t.TempDir(), "--gateway", "127.0.0.1:0", "--secret-file", os.DevNull}, cli.ExitFailed, "troupe secret new"},
		{"Kafka everywhere", []string{"--gateway", "127.0.0.1:0", "--insecure", "--kafka", "0.0.0.0:0"}, cli.ExitUsage, "--kafka-advertise HOST:PORT"},
		{"Kafka advertised everywhere", []string{"--gateway", "127.0.0.1:0", "--kafka", "127.0.0.1:0", "--kafka-advertise", "0.0.0.0:9092"}, cli.ExitUsage, "must be a specific host and port"},
		{"Kafka advertised at any port", []string{"--gateway", "127.0.0.1:0", "--kafka", "127.0.0.1:0", "--kafka-advertise", "localhost:0"}, cli.ExitUsage, "must be a specific host and port"},
		{"Kafka advertised and off", []string{"--gateway", "127.0.0.1:0", "--kafka", "", "--kafka-advertise", "localhost:9092"}, cli.ExitUsage, "remove one of them"},
		{"no address", []string{"--data", t.TempDir(), "--gateway", "9642"}, cli.ExitUsage, "HOST:PORT"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := troupe(t, "", append([]string{"serve"}, c.arguments...)...)
			if got.code != c.code || !strings.Contains(got.problems, c.problems) {
				t.Errorf("exit %d\n%s\nwant exit %d with %q", got.code, got.problems, c.code, c.problems)
			}
		})
	}
}

// TestTakenPortIsNamedAsItWasGiven checks that the error for a port in use names the file or
// variable that set it.
func TestTakenPortIsNamedAsItWasGiven(t *testing.T) {
	taken := startBroker(t).Gateway
	file := filepath.Join(t.TempDir(), "troupe.yaml")
	if err := os.WriteFile(file, []byte("gateway:\n  address: "+taken+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ variable, line, want string }{
		{"", "--config " + file, "gateway.address (" + file + ":2) " + taken + " is taken"},
		{"TROUPE_GATEWAY_ADDRESS", "--config " + file, "TROUPE_GATEWAY_ADDRESS " + taken + " is taken"},
		{"TROUPE_GATEWAY_ADDRESS", "--set gateway.address=" + taken, "--set gateway.address " + taken + " is taken"},
		{"TROUPE_GATEWAY_ADDRESS", "--gateway " + taken, "--gateway " + taken + " is taken"},
	} {
		t.Run(c.want, func(t *testing.T) {
			if c.variable != "" {
				t.Setenv(c.variable, taken)
			}
			got := troupe(t, "", append([]string{"serve", "--data", t.TempDir()}, strings.Fields(c.line)...)...)
			if got.code != cli.ExitFailed || !strings.Contains(got.problems, c.want) {
				t.Errorf("exit %d\n%s\nwant %q", got.code, got.problems, c.want)
			}
		})
	}
}

// TestDataDirectoryIsTakenAway checks that a broker whose directory is deleted or moved exits with
// the reason, since further writes would be lost.
func TestDataDirectoryIsTakenAway(t *testing.T) {
	testenv.Long(t)
	directory := t.TempDir()
	p := brokerAt(t, directory, "127.0.0.1:0")
	if err := os.Rename(filepath.Join(directory, "data"), filepath.Join(directory, "elsewhere")); err != nil {
		t.Fatal(err)
	}
	<-p.Exited
	log, err := os.ReadFile(filepath.Join(directory, "broker.log"))
	if err != nil || !strings.Contains(string(log), "deleted, moved or unmounted") || p.Outcome == nil {
		t.Errorf("it ended with %v, and said\n%s", p.Outcome, log)
	}
	if err := os.Rename(filepath.Join(directory, "elsewhere"), filepath.Join(directory, "data")); err != nil {
		t.Fatal(err)
	}
	brokerAt(t, directory, "127.0.0.1:0")
}

// TestServeDrains stops a broker gracefully, and finds all its data after a restart.
func TestServeDrains(t *testing.T) {
	directory := t.TempDir()
	p := brokerAt(t, directory, "127.0.0.1:0")
	must(t, "", "topic", "create", "pets", "--broker", p.Gateway)
	must(t, "cat\ndog\n", "produce", "pets", "--broker", p.Gateway)
	if err := p.Drain(); err != nil {
		t.Fatalf("SIGTERM: %v", err)
	}
	p = brokerAt(t, directory, p.Gateway)
	if got := must(t, "", "consume", "pets", "--until", "end", "--broker", p.Gateway); got != "cat\ndog\n" {
		t.Errorf("after the restart: %q", got)
	}
}
