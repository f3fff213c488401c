package real

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"troupe/gateway/client"
	"troupe/wal"
)

// loseJournal kills a broker and deletes a file of its commit journal. The broker must not trust
// any replica that the journal may have covered, and the cluster must replace them all.
func (r *run) loseJournal(ctx context.Context, b *broker) error {
	b.kill()
	path := filepath.Join(b.data(), wal.JournalFiles()[r.random.IntN(2)])
	switch err := os.Remove(path); {
	case errors.Is(err, os.ErrNotExist): // it is off for a while after a full disk
		return b.start(ctx)
	case err != nil:
		return err
	}
	r.tracef(b.name, "deleted %s", path)
	if err := b.start(ctx); err != nil {
		return err
	}
	return r.until(ctx, settleTimeout, errNotHealthy, func(context.Context, *client.Client) string {
		marked, _ := filepath.Glob(filepath.Join(b.data(), "replicas", "*", "journal-lost")) // the pattern is well formed
		if len(marked) > 0 {
			return filepath.Dir(marked[0]) + " has not been replaced"
		}
		return ""
	})
}
