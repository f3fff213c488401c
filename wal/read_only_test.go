package wal

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"troupe/wal/internal/offline"
)

// Readers share a directory with each other, but not with a broker.
func TestReadOnlyLock(t *testing.T) {
	path := t.TempDir()
	d, err := openDirectory(path, Options{Holder: "broker", Random: rand.New(rand.NewPCG(1, 2))})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Imported.OpenReadOnly(path); !errors.Is(err, ErrLocked) {
		t.Errorf("OpenReadOnly beside a broker: %v", err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		o, err := Imported.OpenReadOnly(path)
		if err != nil {
			t.Fatal(err)
		}
		defer o.Close()
		if _, err := o.Repair(&offline.Inspection{}, nil); err == nil || !strings.Contains(err.Error(), "read-only") {
			t.Errorf("Repair: %v", err)
		}
	}
	if _, err := openDirectory(path, Options{}); !errors.Is(err, ErrLocked) || !strings.Contains(err.Error(), "log verify") {
		t.Errorf("OpenDirectory beside a reader: %v", err)
	}
}
