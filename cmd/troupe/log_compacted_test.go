package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	logcmd "troupe/cmd/troupe/internal/command/log"
	"troupe/gateway/protocol"
	"troupe/simulation/testenv"
)

// TestLogCommandsOnCompactedTopic loses the manifest of a compacted partition, and then its records.
func TestLogCommandsOnCompactedTopic(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	directory := t.TempDir()
	data := filepath.Join(directory, "data")
	replica := filepath.Join(data, "replicas", "t16-p0-r2")
	p := brokerAt(t, directory, "127.0.0.1:0")
	must(t, "", "topic", "create", "pets", "--broker", p.Gateway, "--set", "cleanup.policy=compact",
		"--set", "segment.ms=100", "--set", "min.cleanable.dirty.ratio=0")
	must(t, "ann:cat\nbob:dog\nann:fish\nbob:-\n", "produce", "pets", "--key-delimiter", ":", "--null-value", "-", "--broker", p.Gateway)
	awaitTopic(t, p.Gateway, "pets", "a trimmed log", func(*protocol.DescribedPartition) bool {
		bases, _ := filepath.Glob(filepath.Join(replica, "base-*[0-9]"))
		return len(bases) > 0
	})
	if err := p.Drain(); err != nil {
		t.Fatal(err)
	}
	run := func(code int, command string, want ...string) string {
		t.Helper()
		r := troupe(t, "", append(strings.Fields("log "+command), replica)...)
		text := strings.Join(strings.Fields(r.out+r.problems), " ")
		for _, part := range want {
			if r.code != code || !strings.Contains(text, part) {
				t.Fatalf("log %s: exit %d, want %d and %q\n%s%s", command, r.code, code, part, r.out, r.problems)
			}
		}
		return r.out
	}
	run(cli.ExitOK, "verify", "pets/0 2 whole", "COMPACTED END RECORDS SEGMENTS SIZE pets/0 2 4 2 1")
	run(cli.ExitOK, "dump", "manifest: log start 0, compacted end 4", "requires compacted end", "compaction point through 4", "batch 0 to 3 2")
	run(cli.ExitOK, "dump --records", "record 2 to 2", `"ann" tombstone 3 to 3`, `"bob"`)
	var dumped struct {
		Manifest logcmd.DumpedManifest
		Content  []logcmd.DumpedCompacted `json:"compacted_content"`
	}
	out := run(cli.ExitOK, "dump --records -n 1 --output json", `"frames"`)
	if err := json.Unmarshal([]byte(out), &dumped); err != nil || dumped.Manifest.End != 4 || len(dumped.Content) != 1 || *dumped.Content[0].Key != "ann" {
		t.Fatalf("%v\n%s", err, out)
	}

	if err := os.Remove(filepath.Join(replica, "manifest")); err != nil {
		t.Fatal(err)
	}
	run(cli.ExitUnhealthy, "verify", "the manifest of the compacted segments is missing")
	run(cli.ExitFailed, "repair", "nothing was changed", "--accept-loss")
	if out := run(cli.ExitOK, "repair --accept-loss", "rebuilt from the compacted segments"); strings.Contains(out, "warning") {
		t.Errorf("no record was lost:\n%s", out)
	}
	run(cli.ExitOK, "verify", "pets/0 2 4 2 1")

	segment := filepath.Join(replica, dumped.Manifest.Segments[0].Name)
	content, err := os.ReadFile(segment)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(segment, []byte(strings.Replace(string(content), "fish", "fist", 1)), 0o640); err != nil {
		t.Fatal(err)
	}
	run(cli.ExitUnhealthy, "verify", "records are lost between offsets 0 and 3")
	run(cli.ExitOK, "dump", "DOES NOT VERIFY 0 to 3")
	run(cli.ExitOK, "repair --accept-loss --dry-run", "would discard the compacted records at offsets 0 to 3", "keys may be missing")
	run(cli.ExitOK, "repair --accept-loss", "discarded the compacted records at offsets 0 to 3", "keys may be missing")
	run(cli.ExitOK, "verify", "whole")

	p = brokerAt(t, directory, "127.0.0.1:0")
	must(t, "eve:owl\n", "produce", "pets", "--key-delimiter", ":", "--broker", p.Gateway)
	r := troupe(t, "", "consume", "pets", "--until", "end", "--accept-gaps", "--format", `%o %k %v\n`, "--broker", p.Gateway)
	if r.out != "4 eve owl\n" || !strings.Contains(r.problems, "resuming at offset 4") {
		t.Errorf("exit %d\n%s%s", r.code, r.out, r.problems)
	}
}
