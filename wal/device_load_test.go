package wal

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestDeviceLoad(t *testing.T) {
	m := deviceMonitor{path: filepath.Join(t.TempDir(), "stat")}
	for i, c := range []struct {
		stat string
		want deviceLoad
	}{
		{"  1 2 3 4  1000 6 7 4294967000 9  500 11 12\n", deviceLoad{}},
		{"  1 2 3 4  1100 6 7 4294967200 9 1000 11 12\n", deviceLoad{true, 0.5, 2 * time.Millisecond}},
		{"  1 2 3 4  1200 6 7        404 9 2000 11 12\n", deviceLoad{true, 1, 5 * time.Millisecond}},
		{"  1 2 3 4  1200 6 7        404 9 2000 11 12\n", deviceLoad{known: true}},
		{"", deviceLoad{}},
		{"0 0 0 0 0 0 0 0 0 0 0\n", deviceLoad{}},
		{"0 0 0 0 0 0 0 0 0 0 0\n", deviceLoad{}},
	} {
		must(t, os.WriteFile(m.path, []byte(c.stat), 0o600))
		if got := m.load(time.Duration(i+1) * time.Second); got != c.want {
			t.Errorf("reading %d: got %+v, want %+v", i, got, c.want)
		}
	}
}
