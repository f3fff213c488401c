package launch

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestAwaitListeningFailsWhenTheProcessExits(t *testing.T) {
	addresses, err := FreeAddresses(1, 0)
	if err != nil {
		t.Fatal(err)
	}
	log := filepath.Join(t.TempDir(), "server.log")
	p, err := Start(exec.Command("false"), log)
	if err != nil {
		t.Fatal(err)
	}
	if err := p.AwaitListening(t.Context(), addresses[0]); err == nil || !strings.Contains(err.Error(), log) || p.Running() {
		t.Errorf("got %v, want an error that names the log file", err)
	}
}

func TestFreeAddressesAreDistinct(t *testing.T) {
	addresses, err := FreeAddresses(200, 0)
	slices.Sort(addresses)
	if n := len(slices.Compact(addresses)); n != 200 || err != nil {
		t.Errorf("got %d distinct addresses and %v, want 200", n, err)
	}
}

func TestConfigurationFollowsTheClusterSize(t *testing.T) {
	three := []Broker{{Peer: "a:1", Gossip: "a:2"}, {Kafka: "b:3", Peer: "b:1", Gossip: "b:2"}, {Peer: "c:1", Gossip: "c:2"}}
	for _, c := range []struct{ got, want, unwanted string }{
		{Kafka{}.config(three, 1), "advertised.listeners=PLAINTEXT://b:3\n", "replication.factor"},
		{Kafka{}.config(three, 1), "voters=0@a:1,1@b:1,2@c:1\n", "min.insync.replicas=1"},
		{Kafka{}.config(three[:1], 0), "offsets.topic.replication.factor=1\n", "min.insync.replicas=2"},
		{Troupe{}.Command(three, 1).String(), "--join a:2,b:2,c:2 --bootstrap-expect 3", "--kafka-advertise"},
		{Troupe{}.Command(three[:1], 0).String(), "--peer a:1", "--join"},
	} {
		if !strings.Contains(c.got, c.want) || strings.Contains(c.got, c.unwanted) {
			t.Errorf("want %q and no %q in:\n%s", c.want, c.unwanted, c.got)
		}
	}
}
