package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/queues"
	"troupe/wal"
)

func TestLogCommandsOnQueueEntries(t *testing.T) {
	t.Parallel()
	data := filepath.Join(damagedLog(t), "data")
	segment := filepath.Join(data, "replicas", "t16-p0-r2", fmt.Sprintf("%020d", 2))
	content, err := os.ReadFile(segment)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range []partitions.Entry{
		{Index: 7, Term: 2, Type: partitions.EntryQueue, Payload: (&queues.Update{Queue: 3, Next: 4}).AppendTo(nil)},
		{Index: 8, Term: 2, Type: partitions.EntryQueue, Payload: []byte{3}},
	} {
		content = wal.AppendEntry(content, 2, e, e.Index-1)
	}
	if err := os.WriteFile(segment, content, 0o640); err != nil {
		t.Fatal(err)
	}
	for command, want := range map[string]string{
		"dump":               "queue 3: next offset 4",
		"dump --output json": `"queue":{"id":3,"change":"queue 3: next offset 4"}`,
		"verify":             "entry 8: invalid queue entry",
	} {
		r := troupe(t, "", append(strings.Fields("log "+command), data, "--partition", "hurt/0")...)
		if !strings.Contains(r.out, want) {
			t.Errorf("log %s does not show %s:\n%s%s", command, want, r.out, r.problems)
		}
	}
}
