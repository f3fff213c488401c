package broker

import (
	"fmt"

	"troupe/wal"
)

// checkInitialized enforces data.require_initialized. It writes nothing.
func (b *service) checkInitialized() error {
	if !b.config.Data.RequireInitialized {
		return nil
	}
	path := b.config.Data.Directory
	switch initialized, err := wal.Initialized(path); {
	case err != nil:
		return CannotOpen(path, err)
	case !initialized:
		return fmt.Errorf("data directory %s is empty or missing, and %s is set; check that its disk is mounted; "+
			"for a new broker or a replacement disk, run `troupe init %s` first",
			path, b.named("require-initialized"), path)
	}
	return nil
}
