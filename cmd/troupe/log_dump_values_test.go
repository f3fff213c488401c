package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/cmd/troupe/internal/cli"
)

// The archive has a compacted topic, an aborted transaction and writes in the journal. Its listing
// has what a consumer read.
func TestDumpedValuesEqualConsumedRecords(t *testing.T) {
	directory, archive := t.TempDir(), filepath.Join("..", "dev", "released", "directories", "features-one")
	unpack(t, archive+".tar.gz", directory)
	listing, err := os.ReadFile(archive + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	data := filepath.Join(directory, "1", "data")
	for _, topic := range []string{"table", "ledger", "jobs.dead", "journaled"} {
		var want string
		for line := range strings.Lines(string(listing)) {
			if strings.HasPrefix(line, `{"topic":"`+topic+`","partition":0,`) {
				want += line
			}
		}
		got := must(t, "", "log", "dump", data, "--partition", topic+"/0", "--values")
		if diff := cmp.Diff(want, got); diff != "" || want == "" {
			t.Errorf("%s (-consumed +dumped):\n%s", topic, diff)
		}
	}
	renamed := filepath.Join(t.TempDir(), "copy")
	if err := os.CopyFS(renamed, os.DirFS(filepath.Join(data, "replicas", "t1-p0-r1"))); err != nil {
		t.Fatal(err)
	}
	expectExit(t, "log dump --values "+renamed, cli.ExitUsage, "original name")
	expectExit(t, "log dump --values -p __catalog/0 "+data, cli.ExitUsage, "internal topic")
	expectExit(t, "log dump --values "+data, cli.ExitUsage, "needs one log")
	expectExit(t, "log dump --values -n 1 "+data, cli.ExitUsage, "cannot be used with")
}

func TestDumpedValuesOfADamagedLog(t *testing.T) {
	t.Parallel()
	data := filepath.Join(damagedLog(t), "data")
	flip(t, data, "second")
	r := troupe(t, "", "log", "dump", data, "--partition", "hurt/0", "--values")
	if r.code == cli.ExitOK || strings.Contains(r.out, `"offset":1,`) || !strings.Contains(r.out, `"offset":2,`) {
		t.Errorf("exit status %d:\n%s%s", r.code, r.out, r.problems)
	}
}
