package broker

import (
	"fmt"

	"troupe/wal/directory"
)

// checkInitialized refuses an empty data directory, which may be a disk that failed to mount: with
// data.require_initialized, and if it would found a cluster without the users and records of the one that
// the broker's credentials belong to. It writes nothing.
func (b *service) checkInitialized() error {
	var reason string
	switch c := b.config.Cluster; {
	case b.config.Data.RequireInitialized:
		reason = b.named("require-initialized") + " is set"
	case (c.SecretFile != "" || c.Certificate != "") && len(c.Seeds()) == 0 && !b.temporary:
		reason = "without --join, this broker would start a new cluster that has no users"
	default:
		return nil
	}
	path := b.config.Data.Directory
	switch initialized, err := directory.Initialized(path); {
	case err != nil:
		return CannotOpen(path, err)
	case !initialized:
		return fmt.Errorf("data directory %s is empty or missing, and %s; check that its disk is mounted; "+
			"for a new broker or a replacement disk, run `troupe init %s` first", path, reason, path)
	}
	return nil
}
