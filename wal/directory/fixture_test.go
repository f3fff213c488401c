package directory

import (
	"encoding/hex"
	"errors"
	"flag"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal"
	"troupe/wal/internal/fsys"
)

const (
	testReplica = id.Replica(7)
	bornAt      = id.Index(1)
)

var testPartition = id.Partition{Topic: 3, Number: 1}

// bench is a data directory with one replica.
type bench struct {
	t         testing.TB
	path      string
	options   Options
	directory *Directory
}

func newBench(t testing.TB, options Options) *bench {
	t.Helper()
	if options.Random == nil {
		options.Random = rand.New(rand.NewPCG(1, 2))
	}
	b := &bench{t: t, path: filepath.Join(fastDirectory(t), "data"), options: options}
	b.start()
	must(t, b.directory.Create(testPartition, testReplica, newInitial(), partitions.HardState{Term: 1, Commit: 1}))
	t.Cleanup(func() { fsys.Unlock(b.directory.lock) })
	return b
}

// fastDirectory is a temporary directory in memory where the system has one: tidwall fsyncs whenever it closes a file.
func fastDirectory(t testing.TB) string {
	path, err := os.MkdirTemp("/dev/shm", "troupe-wal-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(path) })
	return path
}

func initialCheckpoint() partitions.Checkpoint {
	return partitions.Checkpoint{
		Index: bornAt, Term: 1,
		Configuration: partitions.Configuration{Voters: []id.Replica{testReplica}},
		Nodes:         []partitions.Placed{{Replica: testReplica, Node: 9}},
	}
}

func newInitial() *partitions.Checkpoint {
	c := initialCheckpoint()
	return &c
}

func (b *bench) start() {
	b.t.Helper()
	var err error
	b.directory, err = OpenDirectory(b.path, b.options)
	must(b.t, err)
}

// kill simulates kill -9: it releases the lock without closing the logs.
func (b *bench) kill() { fsys.Unlock(b.directory.lock) }

func (b *bench) restart() {
	b.t.Helper()
	b.kill()
	b.start()
}

func (b *bench) open() *wal.Log {
	b.t.Helper()
	l, err := b.directory.Open(testPartition, testReplica)
	must(b.t, err)
	return l.(*wal.Log)
}

func (b *bench) replicaPath() string { return b.directory.replica(testPartition, testReplica) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantErr(t testing.TB, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got error %v, want %v", err, want)
	}
}

var update = flag.Bool("update", false, "rewrite testdata/*.hex")

// golden compares bytes with a file. A difference means that logs of earlier versions cannot be read any more.
func golden(t *testing.T, name string, b []byte) {
	t.Helper()
	path := filepath.Join("testdata", name+".hex")
	got := hex.Dump(b)
	if *update {
		must(t, os.WriteFile(path, []byte(got), 0o640))
	}
	want, err := os.ReadFile(path)
	must(t, err)
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Fatalf("%s (-want +got):\n%s", name, diff)
	}
}
