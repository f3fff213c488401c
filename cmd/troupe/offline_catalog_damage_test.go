package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/partitions/catalog"
	"troupe/simulation/testenv"
)

// TestRecoverDamagedCatalog corrupts the entry that created a topic. A crash leaves no checkpoint
// after it, so that topic and the next one are lost. After a graceful shutdown, nothing is.
func TestRecoverDamagedCatalog(t *testing.T) {
	testenv.Long(t)
	for name, crash := range map[string]bool{"crash": true, "checkpoint": false} {
		t.Run(name, func(t *testing.T) {
			directory := t.TempDir()
			data := filepath.Join(directory, "data")
			p := brokerAt(t, directory, "127.0.0.1:0")
			for _, topic := range []string{"early", "corrupted", "later"} {
				must(t, "", "topic", "create", topic, "--broker", p.Gateway)
				must(t, "cat\n", "produce", topic, "--broker", p.Gateway)
			}
			loss := "are kept; any that followed are lost"
			if crash {
				p.Kill()
				loss = "are lost, and any that followed"
			} else if err := p.Drain(); err != nil {
				t.Fatal(err)
			}
			before := recovered(t, data).State
			flip(t, data, "corrupted")

			line := []string{"cluster", "recover", "--from", data}
			got := troupe(t, "", line...)
			if got.code != cli.ExitUsage || !strings.Contains(got.out, "is unreadable") || !strings.Contains(got.out, loss) {
				t.Fatalf("preview: exit %d\n%s%s", got.code, got.out, got.problems)
			}
			if _, err := os.Stat(filepath.Join(data, "aside")); err == nil {
				t.Error("the preview created aside/")
			}
			t.Log(got.out, must(t, "", append(line, "--accept-loss")...))
			after := recovered(t, data).State
			if after.NextTopic <= before.NextTopic || after.NextReplica < catalog.InheritedIDs ||
				after.NextProducer < catalog.InheritedIDs {
				t.Errorf("IDs may be reused: %v, %v, %v", after.NextTopic, after.NextReplica, after.NextProducer)
			}
			if lost := after.Topic("later") == nil; lost != crash {
				t.Errorf("the later topic is lost: %v, want %v", lost, crash)
			}

			p = brokerAt(t, directory, "127.0.0.1:0")
			must(t, "dog\n", "produce", "early", "--broker", p.Gateway)
			checkConsumed(t, p.Gateway, "early", "cat", "dog")
			must(t, "", "topic", "create", "new", "--broker", p.Gateway)
			if crash {
				await(t, p.Gateway, "the lost topics' replicas are reported", func(*client.Client) (bool, error) {
					got := troupe(t, "", "cluster", "status", "--broker", p.Gateway)
					return strings.Contains(got.out+got.problems, "does not list"), nil
				})
			} else {
				checkConsumed(t, p.Gateway, "corrupted", "cat")
			}
			kept, err := os.ReadFile(filepath.Join(data, "aside", "t1-p0-r1-recovered", "00000000000000000002"))
			if err != nil || !bytes.Contains(kept, []byte("borrupted")) {
				t.Errorf("the corrupt segment was not saved: %v", err)
			}
		})
	}
}
