package device

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestDeviceLoad(t *testing.T) {
	m := Monitor{Path: filepath.Join(t.TempDir(), "stat")}
	for i, c := range []struct {
		stat string
		want Load
	}{
		{"  1 2 3 4  1000 6 7 4294967000 9  500 11 12\n", Load{}},
		{"  1 2 3 4  1100 6 7 4294967200 9 1000 11 12\n", Load{true, 0.5, 2 * time.Millisecond}},
		{"  1 2 3 4  1200 6 7        404 9 2000 11 12\n", Load{true, 1, 5 * time.Millisecond}},
		{"  1 2 3 4  1200 6 7        404 9 2000 11 12\n", Load{Known: true}},
		{"", Load{}},
		{"0 0 0 0 0 0 0 0 0 0 0\n", Load{}},
		{"0 0 0 0 0 0 0 0 0 0 0\n", Load{}},
	} {
		if err := os.WriteFile(m.Path, []byte(c.stat), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := m.Load(time.Duration(i+1) * time.Second); got != c.want {
			t.Errorf("reading %d: got %+v, want %+v", i, got, c.want)
		}
	}
}
