package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/simulation/testenv"
)

// killWithDeferredWrites writes records to the topic "pets", one per journal group, and kills the
// broker while the last two are only in the journal. It returns the acknowledged values.
func killWithDeferredWrites(t *testing.T, directory string) (values []string) {
	t.Helper()
	data := filepath.Join(directory, "data")
	for attempt := range 10 { // a tick writes the deferred records every 500 ms
		p := brokerAt(t, directory, "127.0.0.1:0")
		if attempt == 0 {
			must(t, "", "topic", "create", "pets", "--partitions", "1", "--broker", p.Gateway)
		}
		writer, err := client.New(client.WithBroker(p.Gateway), client.WithCompression(client.CodecNone))
		if err != nil {
			t.Fatal(err)
		}
		for left := 5; left > 0; {
			if hasJournal(t, data) { // the first write starts its creation in the background
				left--
			}
			value := fmt.Sprintf("%d %s\n", len(values), strings.Repeat("x", 5000)) // more than a page
			if err := writer.ProduceSync(t.Context(), &client.Record{Topic: "pets", Value: []byte(value)}); err != nil {
				t.Fatal(err)
			}
			values = append(values, value)
		}
		p.Kill()
		writer.Close()
		if deferredRecords(t, data) >= 2 {
			return values
		}
	}
	t.Fatal("the broker does not defer writes")
	return nil
}

func consumeAll(t *testing.T, directory string) string {
	t.Helper()
	p := brokerAt(t, directory, "127.0.0.1:0")
	return must(t, "", "consume", "pets", "--from", "start", "--until", "end", "--format", "%v", "--broker", p.Gateway)
}

// TestKillThenFullDisk lets another program fill the disk before the deferred writes are replayed.
func TestKillThenFullDisk(t *testing.T) {
	testenv.Long(t)
	t.Setenv("TROUPE_DATA_RESERVE_BYTES", "1MiB")
	disk := smallDisk(t)
	want := strings.Join(killWithDeferredWrites(t, disk), "")
	fill(t, disk)
	if got := consumeAll(t, disk); got != want {
		t.Errorf("got %d bytes of records, want %d", len(got), len(want))
	}
}

// TestKillThenDamagedGroup checks the limit in STORAGE.md: damage to the journal's last group loses
// only that group, and damage to an earlier one is reported.
func TestKillThenDamagedGroup(t *testing.T) {
	testenv.Long(t)
	damage := func(fromEnd int) (directory string, values []string) {
		directory = t.TempDir()
		values = killWithDeferredWrites(t, directory)
		data := filepath.Join(directory, "data")
		groups := readJournal(t, data).Groups
		group := groups[len(groups)-fromEnd]
		path := filepath.Join(data, group.File)
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		b[group.End-1] ^= 1
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		return directory, values
	}

	directory, values := damage(1)
	if got, want := consumeAll(t, directory), strings.Join(values[:len(values)-1], ""); got != want {
		t.Errorf("last group: got %d bytes of records, want %d", len(got), len(want))
	}
	directory, _ = damage(2)
	if r := troupe(t, "", "log", "verify", filepath.Join(directory, "data")); r.code != cli.ExitUnhealthy {
		t.Errorf("earlier group: log verify exits with %d\n%s%s", r.code, r.out, r.problems)
	}
}
