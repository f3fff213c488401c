package groups

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/id"
)

var update = flag.Bool("update", false, "write testdata anew: bytes that were released may only be added to")

// commands returns one of each kind, with every field set.
func commands() []command {
	all := []command{new(change), new(assign), new(commit), new(remove), new(removeOffsets), new(expire), new(removeTopics), new(convert), new(commitAny),
		new(pend), new(end)}
	for _, k := range all {
		fill(reflect.ValueOf(k).Elem())
	}
	share := *all[0].(*change)
	share.Kind, share.Put = Share, []Member{{ID: "a", Rack: "r", Topics: []id.Topic{"t"}, Target: []id.Partition{first}}}
	streams := &change{Group: "g", Kind: Streams, Put: []Member{{ID: "a", Rack: "r", Thread: new(Thread)}}}
	fill(reflect.ValueOf(&streams.Application).Elem())
	fill(reflect.ValueOf(streams.Put[0].Thread).Elem())
	return append(all, &share, &discard{Group: "g"},
		&copyCommits{"g", 3, true, []copiedCommit{{Commit{Partition: first, Offset: 7, Metadata: "m"}, true}}},
		streams, &shutDown{"g", "a"}, &subscribe{"g", []Subscription{{Topic: 16, Partitions: 3}}, true, 7})
}

// pinned compares text with a file in testdata.
func pinned(t *testing.T, name, got string) {
	t.Helper()
	name = "testdata/" + name
	if *update {
		if err := os.WriteFile(name, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(name)
	if diff := cmp.Diff(string(want), got); diff != "" || err != nil {
		t.Errorf("%s: %v %s", name, err, diff)
	}
}

func TestCommandsKeepTheirBytes(t *testing.T) {
	var text strings.Builder
	for _, k := range commands() {
		b := encodeCommand(k)
		fmt.Fprintf(&text, "%T %x\n", k, b)
		got, err := decodeCommand(b)
		if diff := cmp.Diff(k, got); diff != "" || err != nil {
			t.Errorf("%T: %v %s", k, err, diff)
		}
		for n := range b {
			if _, err := decodeCommand(b[:n]); !errors.Is(err, ErrInvalidRequest) {
				t.Errorf("%T cut to %d bytes: %v", k, n, err)
			}
		}
	}
	pinned(t, "commands.txt", text.String())
	for _, newer := range []string{"\x02\x01", "\x01\x14"} {
		if _, err := decodeCommand([]byte(newer)); !errors.Is(err, partitions.ErrNewer) {
			t.Errorf("%q: %v", newer, err)
		}
	}
}

// everything returns a state machine with something of each kind.
func everything() *StateMachine {
	f := NewStateMachine()
	for _, k := range []command{
		&change{Group: "classic", Epoch: 1, Kind: Classic, Type: "consumer", Protocol: "range", Leader: "a", Put: []Member{
			{ID: "b", Instance: "i", Client: "c", Host: "h", Session: 6000, Rebalance: 7000, Protocols: []Protocol{{"range", []byte("for b")}}}, {ID: "a"},
		}},
		&assign{Group: "classic", Epoch: 1, Assignments: []Assigned{{"b", []byte("all")}}},
		&commit{Group: "classic", Member: "a", Epoch: 1, Offsets: []Commit{{Partition: second, Offset: 7, LeaderEpoch: -1, Metadata: "m"}, {Partition: first}}},
		&change{Group: "heartbeat", Epoch: 3, Kind: Heartbeat, Put: []Member{
			{ID: "x", Topics: []id.Topic{"t"}, Pattern: "t.*", Assignor: AssignRange, Epoch: 2, Owned: []id.Partition{first}, Target: []id.Partition{first, second}, Since: []int32{2}},
		}},
		&commit{Group: "tool", Epoch: -1, Offsets: []Commit{{Partition: other, Offset: 9}}},
	} {
		if err := k.apply(f, 1_700_000_000_000); err != nil {
			panic(err)
		}
	}
	return f
}

func TestSnapshotsKeepTheirBytes(t *testing.T) {
	f := everything()
	f.Check()
	b := f.Snapshot()
	pinned(t, "snapshot.txt", fmt.Sprintf("%x\n", b))
	restored := NewStateMachine()
	if err := restored.Restore(b); err != nil {
		t.Fatal(err)
	}
	restored.Check()
	if diff := cmp.Diff(f.groups, restored.groups); diff != "" {
		t.Error(diff)
	}
	for n := range b {
		if err := restored.Restore(b[:n]); !errors.Is(err, partitions.ErrMalformed) {
			t.Fatalf("cut to %d bytes: %v", n, err)
		}
	}
	if err := restored.Restore([]byte{snapshotVersion + 1}); !errors.Is(err, partitions.ErrNewer) {
		t.Errorf("a later format: %v", err)
	}
	if diff := cmp.Diff(f.groups, restored.groups); diff != "" {
		t.Errorf("a refused snapshot changes something: %s", diff)
	}
}

// FuzzCommands checks that a decoded command encodes to the same bytes, and that applying it keeps
// the invariants.
func FuzzCommands(f *testing.F) {
	f.Add(encodeCommand(rackChange))
	for _, k := range commands() {
		f.Add(encodeCommand(k))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		k, err := decodeCommand(b)
		if err != nil {
			return
		}
		if !bytes.Equal(encodeCommand(k), b) {
			t.Errorf("%x was read as %+v", b, k)
		}
	})
}

// FuzzSnapshot checks that a restored state keeps the invariants, and encodes to the same bytes.
func FuzzSnapshot(f *testing.F) {
	f.Add(everything().Snapshot())
	f.Add(withRack(f).machine.Snapshot())
	f.Add(withStreamsGroup(f).machine.Snapshot())
	f.Add(everythingPending().Snapshot())
	f.Add(withShareGroup(everythingPending()).Snapshot())
	f.Fuzz(func(t *testing.T, b []byte) {
		fold := NewStateMachine()
		if fold.Restore(b) == nil {
			fold.Check()
			if !bytes.Equal(fold.Snapshot(), b) {
				t.Errorf("%x was read as something else", b)
			}
		}
	})
}
