package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli/view"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/wal"
)

func TestLogCommandsOnTransactions(t *testing.T) {
	t.Parallel()
	data := filepath.Join(damagedLog(t), "data")
	segment := filepath.Join(data, "replicas", "t16-p0-r2", fmt.Sprintf("%020d", 2))
	content, err := os.ReadFile(segment)
	if err != nil {
		t.Fatal(err)
	}
	builder := batch.NewBuilder(batch.None)
	builder.Append(1, nil, []byte("fifth"), nil)
	records, _ := builder.BuildTransactional(8, 1, 0)
	marker := batch.NewMarker(batch.Marker{Producer: 8, Epoch: 2, Number: 30, Commit: true}, 1)
	batch.Stamp(records, 4, 2)
	batch.Stamp(marker, 5, 2)
	for _, e := range []partitions.Entry{
		{Index: 7, Term: 2, Type: partitions.EntryBegin, Payload: partitions.Begin{ID: "etl", Producer: 8, Epoch: 1, Number: 30}.AppendTo(nil)},
		{Index: 8, Term: 2, Type: partitions.EntryBatch, Payload: records},
		{Index: 9, Term: 2, Type: partitions.EntryBatch, Payload: marker},
	} {
		content = wal.AppendEntry(content, 2, e, e.Index-1)
	}
	content[bytes.Index(content, []byte("second"))] ^= 1
	if err := os.WriteFile(segment, content, 0o640); err != nil {
		t.Fatal(err)
	}
	for command, want := range map[string]string{
		"dump":                           `transaction 30 of "etl"`,
		"dump --output json":             `"type":"commit"`,
		"repair --accept-loss --dry-run": "warning: " + view.TransactionLossWarning,
	} {
		r := troupe(t, "", append(strings.Fields("log "+command), data, "--partition", "hurt/0")...)
		if !strings.Contains(r.out, want) {
			t.Errorf("log %s does not show %s:\n%s%s", command, want, r.out, r.problems)
		}
	}
}
