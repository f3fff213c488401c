package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/wal"
)

// TestLostJournal follows RECOVERY.md on a single broker whose journal is gone after a crash.
func TestLostJournal(t *testing.T) {
	t.Parallel()
	directory := t.TempDir()
	data := filepath.Join(directory, "data")
	p := brokerAt(t, directory, "127.0.0.1:0")
	must(t, "", "topic", "create", "hurt", "--broker", p.Gateway)
	want := ""
	for n := 0; !hasJournal(t, data); n++ { // the first write starts its creation in the background
		if n == 100 {
			t.Fatal("the broker does not use a journal")
		}
		must(t, "old\n", "produce", "hurt", "--broker", p.Gateway)
		want += fmt.Sprintf("%d old\n", n)
	}
	awaitDeferredWrites(t, p.Gateway, data)
	p.Kill()
	if err := os.Remove(filepath.Join(data, wal.JournalFiles()[1])); err != nil {
		t.Fatal(err)
	}
	for verb, code := range map[string]int{"verify": cli.ExitUnhealthy, "repair": cli.ExitFailed} {
		if r := troupe(t, "", "log", verb, data); r.code != code || !strings.Contains(r.problems, "--accept-journal-loss") {
			t.Errorf("log %s: exit %d, want %d and the way out\n%s%s", verb, r.code, code, r.out, r.problems)
		}
	}
	must(t, "", "log", "repair", data, "--accept-journal-loss")
	must(t, "", "log", "verify", data)

	p = brokerAt(t, directory, "127.0.0.1:0")
	must(t, "new\n", "produce", "hurt", "--broker", p.Gateway)
	r := troupe(t, "", "consume", "hurt", "--accept-gaps", "--from", "0", "--until", "end", "--format", `%o %v\n`, "--broker", p.Gateway)
	rest, kept := strings.CutPrefix(r.out, want)
	var offset int64
	// A journal holds up to 3 million entries, and each may have used 2³¹ offsets.
	if _, err := fmt.Sscanf(rest, "%d new\n", &offset); !kept || err != nil || offset < 3_000_000<<31 {
		t.Errorf("got %q, want %q and a record at an offset that cannot have been used\n%s", r.out, want, r.problems)
	}

	must(t, "", "consume", "hurt", "--accept-gaps", "--group", "g", "--from", "0", "-n", "1", "--broker", p.Gateway)
	must(t, "", "queue", "create", "q", "--topic", "hurt", "--broker", p.Gateway)
	records := strings.Count(want, "\n") + 1
	for command, count := range map[string]string{
		"topic describe hurt":                    fmt.Sprintf(" %d records", records),
		"topic trim hurt --before end --dry-run": fmt.Sprintf(" %d records", records),
		"group describe g":                       fmt.Sprintf("lag is %d record", records-1),
		"queue describe q":                       fmt.Sprintf(" %d waiting", records),
	} {
		r := troupe(t, "", append(strings.Fields(command), "--broker", p.Gateway)...)
		if !strings.Contains(r.out, count) {
			t.Errorf("%s: want %q, without the gap\n%s%s", command, count, r.out, r.problems)
		}
	}
}

// awaitDeferredWrites waits until the segments have everything that the journal has. Until then,
// kill -9 and the loss of the journal would lose records.
func awaitDeferredWrites(t *testing.T, gateway, data string) {
	t.Helper()
	await(t, gateway, "the deferred writes", func(*client.Client) (bool, error) { return deferredRecords(t, data) == 0, nil })
}

// deferredRecords counts the journal's records whose bytes are not in their segments.
func deferredRecords(t *testing.T, data string) (n int) {
	t.Helper()
	for replica, records := range readJournal(t, data).Records {
		directory := filepath.Join(data, "replicas", fmt.Sprintf("*-r%d", replica))
		for _, r := range records {
			paths, _ := filepath.Glob(filepath.Join(directory, fmt.Sprintf("%020d", r.Segment)))
			for _, path := range paths {
				if info, err := os.Stat(path); err != nil || info.Size() < r.At+int64(len(r.Bytes)) {
					n++
				}
			}
		}
	}
	return n
}

func readJournal(t *testing.T, data string) *wal.JournalContents {
	t.Helper()
	var files [2][]byte
	for i, name := range wal.JournalFiles() {
		files[i], _ = os.ReadFile(filepath.Join(data, name)) // the caller fails on a missing file
	}
	return wal.ParseJournal(journalState(t, data), files)
}

func hasJournal(t *testing.T, data string) bool { return journalState(t, data).ID != 0 }

func journalState(t *testing.T, data string) wal.JournalState {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(data, "identity"))
	if err != nil {
		t.Fatal(err)
	}
	identity, err := wal.ParseIdentity(b)
	if err != nil {
		t.Fatal(err)
	}
	return identity.Journal
}
