package broker

import (
	"bufio"
	"io"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"troupe/actors"
	"troupe/membership"
	"troupe/wal/directory"
)

// TestTellOpening checks that a broker that is slow to open logs its progress.
func TestTellOpening(t *testing.T) {
	directory, err := directory.OpenDirectory(t.TempDir(), directory.Options{Random: rand.New(rand.NewPCG(1, 2))})
	if err != nil {
		t.Fatal(err)
	}
	defer directory.Close()
	seams, release := actors.RealSeams(directory, 1, nil)
	defer release()
	node, err := actors.NewNode(actors.Options{Cluster: 1, Node: 1, Seams: seams})
	if err != nil {
		t.Fatal(err)
	}
	from, to := io.Pipe()
	end := logOpening(node, slog.New(slog.NewJSONHandler(to, nil)), time.Millisecond)
	line, err := bufio.NewReader(from).ReadString('\n')
	from.Close() // further lines are discarded
	end()
	if err != nil || !strings.Contains(line, `"still opening partitions","partitions":0,"not_open_yet":0`) {
		t.Errorf("%q, %v", line, err)
	}
}

// After an outage, the first two pods may both lack a catalog replica. They must not wait for each other.
func TestPeerHoldsCatalog(t *testing.T) {
	for peer, want := range map[membership.Member]bool{
		{Node: 2, Alive: true, Catalog: true}: true,
		{Node: 2, Alive: true}:                false,
		{Node: 2, Catalog: true}:              false,
	} {
		view := membership.NewView(1, []membership.Member{{Node: 1, Alive: true, Catalog: true}, peer})
		if got := peerHoldsCatalog(view, 1); got != want {
			t.Errorf("%+v: got %v", peer, got)
		}
	}
}
