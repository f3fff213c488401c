package serve

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestAddressIsAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "address")
		if got, err := awaitAddress(t.Context(), file); err == nil {
			t.Errorf("got %q from a missing file", got)
		}
		time.AfterFunc(time.Second, func() { os.WriteFile(file, nil, 0o600) })
		time.AfterFunc(2*time.Second, func() { os.WriteFile(file, []byte("localhost:1\n"), 0o600) })
		if got, err := awaitAddress(t.Context(), file); got != "localhost:1" {
			t.Errorf("got %q, %v", got, err)
		}
	})
}
