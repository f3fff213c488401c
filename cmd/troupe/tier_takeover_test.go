package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/objectstore/s3test"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/simulation/testenv"
)

// TestTierCopyOfADataDirectory runs a broker and a copy of it against one real bucket: first as a drill,
// and then as a restore.
func TestTierCopyOfADataDirectory(t *testing.T) {
	testenv.Long(t)
	s3test.Require(t) // here, because a skip in a network namespace goes unreported
	if !besideOthers(t) {
		return
	}
	server := s3test.Start(t)
	start := func(directory string) *tieredCluster {
		c := &tieredCluster{t: t, objects: server.Open(t, "prod"), endpoint: "--s3-endpoint=" + server.Endpoint}
		m := &member{processAt(t, directory, "127.0.0.1:0", c.endpoint), directory}
		if m.Process == nil {
			t.FailNow()
		}
		c.members, c.secret = []*member{m}, filepath.Join(directory, "data", "secret")
		return c
	}
	directory, snapshot := t.TempDir(), t.TempDir()
	original := start(directory)
	wantExit(t, cli.ExitFailed, "cannot use s3://mistyped", original.line("cluster", "settings", "--set=remote.storage.url=s3://mistyped")...)
	original.must("cluster", "settings", "--set=remote.storage.url="+server.URL("prod"))
	original.must("topic", "create", "orders", "--partitions=1", "--set=remote.storage.enable=true",
		"--set=local.retention.ms=1", "--set=segment.ms=100")
	original.produce(100)
	original.awaitUploaded()
	original.members[0].Kill()
	if err := os.CopyFS(snapshot, os.DirFS(directory)); err != nil {
		t.Fatal(err)
	}
	drill := start(snapshot)
	drill.await("refusing", func(s *protocol.TierState) bool { return strings.Contains(s.Problem, "a new data directory") })
	wantExit(t, cli.ExitUnhealthy, "not healthy", drill.line("cluster", "status", "--exit-when-healthy", "--timeout=1s")...)
	drill.members[0].Kill()
	original.members = start(directory).members
	for range 2 {
		original.produce(100)
		original.awaitUploaded()
	}
	segments := original.keys(".segment")
	// It has restarted on other ports.
	wantExit(t, cli.ExitOK, "notice: tiered storage keeps deleted and expired records", original.line("cluster", "status")...)

	copied := start(snapshot)
	copied.await("refusing", func(s *protocol.TierState) bool { return strings.Contains(s.Problem, "another copy") })
	wantExit(t, cli.ExitFailed, "is running", copied.line("tier", "takeover")...)
	if got := original.keys(".segment"); !slices.Equal(got, segments) {
		t.Fatalf("the copy has changed the segments from %q to %q", segments, got)
	}
	original.readAll()

	original.members[0].Kill()
	wantExit(t, cli.ExitOK, "from offset 100 to 300", copied.line("tier", "takeover")...)
	copied.want, copied.next = original.want, original.next
	copied.produce(100)
	copied.awaitUploaded()
	copied.readAll()

	await(t, copied.members[0].Gateway, "one manifest", func(*client.Client) (bool, error) {
		return len(copied.keys(".manifest")) == 1, nil
	})
	for _, key := range append(copied.keys(".manifest"), segments[1]) {
		if err := copied.objects.Delete(t.Context(), key); err != nil {
			t.Fatal(err)
		}
	}
	wantExit(t, cli.ExitUnhealthy, "cannot be rebuilt", copied.line("tier", "repair", "orders")...)
	wantExit(t, cli.ExitOK, "gaps", copied.line("tier", "repair", "orders", "--accept-loss")...)
	copied.must("tier", "verify", "orders", copied.endpoint)
}
