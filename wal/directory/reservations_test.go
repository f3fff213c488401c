package directory

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
)

func TestReserve(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data")
	d, err := OpenDirectory(path, Options{Random: rand.New(rand.NewPCG(1, 2))})
	must(t, err)
	if reserved, err := d.Reserve(1000); reserved != 1001 || err != nil || d.Identity().Incarnation != 1 {
		t.Errorf("reserved %d (%v) in incarnation %d, want 1001 in 1", reserved, err, d.Identity().Incarnation)
	}
	must(t, d.SetCluster(7, 0)) // rewrites the file
	must(t, d.Close())

	d, err = OpenDirectory(path, Options{})
	must(t, err)
	defer d.Close()
	if got := d.Identity(); got.Incarnation != 1002 || got.Cluster != 7 {
		t.Errorf("reopened as %+v, want incarnation 1002 of cluster 7", got)
	}

	must(t, os.Rename(path, path+".unmounted"))
	must(t, os.Mkdir(path, 0o750))
	if _, err := d.Reserve(1000); !errors.Is(err, errMoved) {
		t.Errorf("Reserve on a bare mount point: %v", err)
	}
	if initialized, err := Initialized(path); initialized || err != nil {
		t.Errorf("the mount point is initialized: %v, %v", initialized, err)
	}
}
